#!/usr/bin/env bash
# A worker in Bash, with a lock in Redis and a clock of its own. It sends a datagram with its token for each act.
server=${REDIS_URL#*@} server=${server%/0}
ask() { timeout 0.5 redis-cli -h "${server%:*}" -p "${server#*:}" "$@"; }
mine="if redis.call('GET', KEYS[1]) == ARGV[1] then return redis.call('PEXPIRE', KEYS[1], 2000) end return 0"
until=0
while sleep 0.05; do
  now=${EPOCHREALTIME/./}
  if ((now < until)); then
    echo "$token" >"/dev/udp/${ELECTION_BENCH_ACT/://}"
    if ((now > until - 1500000)) && [[ $(ask EVAL "$mine" 1 leader $$) == 1 ]]; then until=$((now + 2000000)); fi
  elif [[ $(ask SET leader $$ NX PX 2000) == OK ]]; then
    token=$(ask INCR token)
    until=$((now + 2000000))
  fi
done
