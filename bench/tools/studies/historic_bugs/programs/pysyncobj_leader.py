"""Lead while PySyncObj says so. The arguments are this replica's address and those of all."""

import sys
import time

from pysyncobj import SyncObj, SyncObjConf
from work import STEP_S, operate

own, everyone = sys.argv[1:]
timeouts = {"raftMinTimeout": 2.0, "raftMaxTimeout": 3.0, "leaderFallbackTimeout": 1.0, "connectionRetryTime": 0.5}
node = SyncObj(own, [address for address in everyone.split(",") if address != own], SyncObjConf(**timeouts))
while True:
    if node._isLeader():
        operate()
    time.sleep(STEP_S)
