"""The words in which version 0.1 printed injection points; `try --at` still accepts them."""

OLD_TERMINATING = "the ending leader"
# By the value of each `RequestFault`
OLD_TEMPLATES = {
    "hangs before": "the {role} hangs before {request}",
    "hangs after": "the {role} hangs before the answer to {request}",
    "late answer": "the answer to {request} reaches the {role} late",
    "lost answer": "the answer to {request} never reaches the {role}",
    "killed before": "the {role} is killed before {request}",
    "brief cut": "the {role} is cut off for half the time of a lock at {request}",
    "split cluster": "the {role} and its server are separated from the other servers at {request}",
}
