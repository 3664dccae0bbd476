"""Write the manual: `pages`, `pictures` and `site` are programs, and the other modules supply their tables."""
