"""Write the manual: `pages`, `pictures`, `reference_run` and `site` are programs; the other modules supply tables."""
