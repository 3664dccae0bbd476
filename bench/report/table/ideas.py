"""Say in a few words how each built-in algorithm works, for its row of the scorecard."""

from bench.report.data.grouping import Variant

IDEAS = {
    "bully": "asks all higher ids",
    "ring": "collects all ids around a ring",
    "lamport": "asks all; the highest initiator wins",
    "chang_roberts": "forwards only higher ids",
    "randomized": "the highest random number wins",
    "lelann": "each candidate's id goes all the way round",
    "hirschberg_sinclair": "probes twice as far in each phase",
    "franklin": "only local maxima stay candidates",
    "dolev_klawe_rodeh": "local maxima, on a one-way ring",
    "peterson": "compares with each neighbour in turn",
    "higham_przytycka": "envelopes drop out when they meet",
    "itai_rodeh": "draws random numbers instead of ids",
    "raft": "a timer fires, and a majority votes",
    "zookeeper_fle": "adopts the best vote until a majority agrees",
    "paxos": "a majority promises to the highest ballot",
    "viewstamped": "replicas lead in turn, by view number",
    "omega": "trusts the best node whose heartbeats arrive",
    "afek_gafni": "candidates capture nodes one by one",
    "invitation": "groups merge under one coordinator",
    "sublinear": "a few candidates ask random referees",
    "echo_extinction": "higher waves replace lower ones",
    "flood_max": "floods the highest id in rounds",
}
VARIANT_IDEAS = {("lamport", "clock"): "the highest logical timestamp wins"}


def describe_idea(variant: Variant) -> str | None:
    """Return the idea of a built-in algorithm, or of the named variant that ran."""
    if named := variant.named:
        return VARIANT_IDEAS[variant.algorithm, named.value]
    return IDEAS.get(variant.algorithm)
