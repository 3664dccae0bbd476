#!/bin/bash
# build.sh PROGRAM...: build etcd, canonical, hashicorp or hashicorp_control into the current directory.
# The libraries are Debian 12's. They are unpacked here, not installed, so this needs no root.
# Exit code 3: a package or the compiler is not available.
set -eu
here=$(cd "$(dirname "$0")" && pwd)
examples=$here/../../../../bench/docs/programs
PATH=$PWD/go/bin:$PATH
export GO111MODULE=off GOPATH=$PWD/usr/share/gocode CGO_ENABLED=0

# Only what a program imports: with all their dependencies, these packages take 900 MB
unpack() {
    for package in "$@"; do
        compgen -G "${package}_*.deb" >/dev/null && continue
        apt-get download -qq "$package" || exit 3
        dpkg -x "${package}"_*.deb .
    done
}

install_go() {
    command -v micromamba >/dev/null || { echo "needs Go 1.25 or later, or micromamba to install it" >&2; exit 3; }
    micromamba create -y -q -p "$PWD/go" -c conda-forge 'go-nocgo>=1.25' || exit 3
    hash -r
}

prepare_hashicorp() {
    go doc testing/synctest.Test >/dev/null 2>&1 || install_go # Debian 12's Go is too old
    unpack golang-github-hashicorp-{raft,go-hclog,go-msgpack,go-immutable-radix,golang-lru}-dev golang-golang-x-sys-dev \
        golang-github-{armon-go-metrics,fatih-color,mattn-go-isatty,mattn-go-colorable}-dev
}

for program in "$@"; do
    case $program in
        etcd)
            command -v go >/dev/null || install_go
            unpack golang-etcd-server-dev golang-github-{gogo-protobuf,golang-protobuf-1-3}-dev
            go build -o etcd "$examples/etcd_raft.go" ;;
        canonical)
            unpack libraft-dev
            gcc -O2 -o canonical "$examples/canonical_raft.c" -Iusr/include usr/lib/*/libraft.a ;;
        hashicorp)
            prepare_hashicorp
            go build -o hashicorp -ldflags=-checklinkname=0 "$examples/hashicorp_raft.go" ;;
        hashicorp_control)
            prepare_hashicorp
            go build -o hashicorp_control "$here/hashicorp_control.go" ;;
        *)
            echo "no program $program: choose etcd, canonical, hashicorp or hashicorp_control" >&2
            exit 2 ;;
    esac
done
