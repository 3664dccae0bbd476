"""What earlier releases stored: which trials were corrected since, and how to repeat them."""
