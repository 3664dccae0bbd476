"""The nightly job that builds Raft libraries; it needs Debian 12 and Go."""
