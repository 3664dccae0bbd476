"""Plant changes in the algorithms, and count those that the checks miss or report wrongly."""
