"""Describe the hosts that the elections of a run spanned, and the network between them."""

from bench.report.data.results import Results
from bench.runs.storage.manifest import Host
from bench.trial.format_names_and_units import format_range, format_time, join_names

MAX_NAMED_HOSTS = 8


def list_hosts(results: Results) -> dict[str, Host]:
    """Return the hosts that trials spanned, by name; none if each trial ran on one machine."""
    trials = results.trials
    spanned = trials.loc[trials["clock_error_s"].notna(), "host"].unique()
    known = results.metadata.parse_hosts()
    return {name: known.get(name, Host()) for names in spanned for name in names.split(",")}


def describe_network(results: Results) -> list[str]:
    """Return the sentences that say where times across hosts were measured, and how exactly."""
    hosts = list_hosts(results)
    if not hosts:
        return []
    where = f"{len(hosts)} hosts"
    if len(hosts) <= MAX_NAMED_HOSTS:
        where = join_names(list(hosts))
    round_trips = []
    for host in hosts.values():
        round_trips += [time for other, time in host.round_trips_s.items() if other in hosts]
    links = f", with round trips of {format_range(round_trips, format_time)}" if round_trips else ""
    error = format_time(results.trials["clock_error_s"].median())
    notes = [
        f"Times were measured over TCP between {where}{links}.",
        f"The median clock error is {error}; intervals include it, so nothing within it is ranked.",
    ]
    machines = {tuple(host.machine.marks) or name for name, host in hosts.items()}
    if len(machines) < len(hosts):
        notes.append("Some of these hosts are the same machine, and share its cores.")
    if results.trials["n"].max() > len(hosts):
        notes.append(
            f"Beyond n = {len(hosts)}, some nodes share a host, and use pipes between them."
        )
    if len(hosts) == 2 and (results.trials["n"] % 2).any():
        notes.append(
            "One host has a majority of the nodes, which favours algorithms with a quorum."
        )
    return notes


def list_host_facts(results: Results) -> dict[str, str]:
    """Return each host's machine and round trips, for the table of a run's facts."""
    facts = {}
    for name, host in list_hosts(results).items():
        times = [f"{other} {format_time(time)}" for other, time in host.round_trips_s.items()]
        machine = f"{host.machine.cpu}, {host.machine.cores} cores"
        facts[f"Host {name}"] = f"{machine}; round trip to {', '.join(times)}"
    return facts


def format_busy_hosts(results: Results) -> str | None:
    """Return a warning if hosts had no idle core when the run began, else None."""
    busy = []
    for name, host in list_hosts(results).items():
        load, *_ = host.machine.load or [0]
        if load >= (host.machine.cores or 1):
            busy.append(name)
    if not busy:
        return None
    return f"Hosts were busy at the start ({join_names(busy)}): times are inflated."
