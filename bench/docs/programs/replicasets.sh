#!/bin/sh
# Gives the ReplicaSet controller work: creates three ReplicaSets a second, until the API server is gone.
kubectl create serviceaccount default
n=0
while sleep 0.3; do
    n=$((n + 1))
    cat <<END || exit
{"apiVersion": "apps/v1", "kind": "ReplicaSet", "metadata": {"name": "r$n"},
 "spec": {"selector": {"matchLabels": {"n": "$n"}},
          "template": {"metadata": {"labels": {"n": "$n"}},
                       "spec": {"containers": [{"name": "c", "image": "none"}]}}}}
END
done | kubectl create --validate=false -f -
