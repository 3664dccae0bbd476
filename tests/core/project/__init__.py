"""That no algorithm, fault or column lacks a part or its documentation."""
