"""Logs each line of standard input: handlers.py size|time PATH"""

import logging
import logging.handlers
import sys

trigger, path = sys.argv[1:]
if trigger == "size":
    handler = logging.handlers.RotatingFileHandler(path, maxBytes=12_000, backupCount=200)
else:
    handler = logging.handlers.TimedRotatingFileHandler(path, when="S", backupCount=200)
logging.basicConfig(handlers=[handler], format="%(message)s", level=logging.INFO)

for line in sys.stdin:
    logging.info(line.rstrip("\n"))
