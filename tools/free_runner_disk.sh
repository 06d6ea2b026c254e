#!/usr/bin/env bash
# Empties the folders that a workflow has mounted below FOLDER: toolchains of a GitHub runner, whose space a build needs.
#
# Usage: tools/free_runner_disk.sh FOLDER
set -euo pipefail

folder=${1:?usage: free_runner_disk.sh FOLDER}
# Any other machine outlives the job.
if [[ ${RUNNER_ENVIRONMENT:-} != github-hosted ]]; then
    echo "this is not a GitHub-hosted runner: nothing is removed" >&2
    exit
fi
find "$folder" -mindepth 2 -delete
df --human-readable .
