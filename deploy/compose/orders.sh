#!/usr/bin/env bash
# Prints twenty orders a second, each with an id of its own.
set -eu
while :; do
    now=$(date -u +%FT%TZ)
    for _ in {1..20}; do
        read -r id </proc/sys/kernel/random/uuid
        printf '{"order_id": "%s", "amount": "%d.90", "placed_at": "%s"}\n' "$id" $((RANDOM % 200)) "$now"
    done
    sleep 1
done
