#!/bin/sh
# Takes the place of a program. To src/process/run-command.ts, this status means that the program is missing.
exit 127
