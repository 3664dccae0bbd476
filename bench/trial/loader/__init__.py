"""Import a user's class with the modules of its project, the same in every process."""
