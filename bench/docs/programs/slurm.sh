#!/bin/bash
#SBATCH --ntasks=64 --time=1:00:00
# slurm.sh: a run on the machines of a Slurm job. Submit it in a directory that they all share.
set -eu

# Only you can read this directory. Its name is new, so the files of a killed job do no harm.
private=$(mktemp -d "$PWD/dask-XXXXXX")
trap 'rm -r "$private"; kill $(jobs -p)' EXIT

# Whoever can connect to Dask can run code as you, so each connection must present this certificate.
openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=dask -days 365 -keyout "$private/key.pem" -out "$private/cert.pem"
export DASK_DISTRIBUTED__COMM__REQUIRE_ENCRYPTION=True
export DASK_DISTRIBUTED__COMM__TLS__CA_FILE=$private/cert.pem
for role in SCHEDULER WORKER CLIENT; do
    export "DASK_DISTRIBUTED__COMM__TLS__${role}__CERT=$private/cert.pem"
    export "DASK_DISTRIBUTED__COMM__TLS__${role}__KEY=$private/key.pem"
done

# The status pages ask for no certificate, so they stay on loopback.
file=$private/scheduler.json
options=(--protocol tls --scheduler-file "$file" --dashboard-address 127.0.0.1:0)
dask scheduler "${options[@]}" --port 0 &
scheduler=$!
srun --export=ALL dask worker "${options[@]}" --nthreads 1 &
until [ -s "$file" ]; do
    kill -0 $scheduler # ends the job if the scheduler has failed
    sleep 1
done
address=$(python -c 'import json, sys; print(json.load(open(sys.argv[1]))["address"])' "$file")

election-bench run -a raft -n 5,9 -f leader-crash -e simulate -t 1000000 --cluster "$address"
