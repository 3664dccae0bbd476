"""The conformance suite at full size: on the catalogue, on users' algorithms and on broken ones."""
