"""The `trace` and `replay` commands: show one election as text, diagram, GIF or HTML player."""

from bench._support.matplotlib_backend import tolerate_missing_backend

tolerate_missing_backend()
