"""A worker with a lease in etcd. It asks before each piece of work whether it still leads.

`test_injection_points.py` lets it ask any server, which may not know what the others decided.
"""

import base64
import json
import os
import time
import uuid
from contextlib import suppress
from http.client import HTTPConnection, HTTPException
from typing import Any

TTL = 2  # seconds
ANY_SERVER = False
KEY = base64.b64encode(b"leader").decode()
me = base64.b64encode(uuid.uuid4().bytes).decode()


def ask(path: str, **body: Any) -> Any:
    """What etcd answers within half a second; an OSError if it does not."""
    connection = HTTPConnection(os.environ["ETCD_URL"].removeprefix("http://"), timeout=0.5)
    try:
        connection.request("POST", f"/v3/{path}", json.dumps(body))
        response = connection.getresponse()
        answer = json.loads(response.read())
        if response.status != 200:
            raise OSError(answer)
        return answer
    except (HTTPException, ValueError) as error:
        raise OSError(error) from None
    finally:
        connection.close()


def take() -> str:
    """The lease with which this copy leads; nothing if another one leads."""
    lease = ask("lease/grant", TTL=TTL)["ID"]
    free = {"key": KEY, "target": "CREATE", "create_revision": 0}
    put = {"request_put": {"key": KEY, "value": me, "lease": lease}}
    taken = ask("kv/txn", compare=[free], success=[put]).get("succeeded")
    return lease if taken else ""


def leads() -> bool:
    found = ask("kv/range", key=KEY, serializable=ANY_SERVER).get("kvs", [])
    return bool(found) and found[0]["value"] == me


def main() -> None:
    while True:
        try:
            lease = take()
            if not lease:
                time.sleep(0.3)
                continue
            print("became leader", flush=True)
            while True:
                for _ in range(20):  # work
                    time.sleep(0.02)
                with suppress(OSError):  # `leads` decides
                    ask("lease/keepalive", ID=lease)
                if not leads():
                    break
            print("stopped leading", flush=True)
        except OSError:
            print("stopped leading", flush=True)
            time.sleep(0.3)


if __name__ == "__main__":
    main()
