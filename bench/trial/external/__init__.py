"""Run a program in any language as a node, over JSON lines on its standard streams."""

START_TIMEOUT = 30.0  # seconds that a program may take until it declares its algorithm
