"""Gate the message counts that no theorem fixes, by comparing their trials with the baseline."""
