#!/usr/bin/env python3
"""Copies a world's event log into SQLite, and exits when it has caught up. Run it again to continue.

    events_to_sql.py http://127.0.0.1:7201 marchland-data/website.key events.db

The highest id in the table is the cursor. It is committed together with the events, so each is copied exactly once.
"""

import json
import sqlite3
import sys
from pathlib import Path
from urllib.error import HTTPError
from urllib.request import Request, urlopen

TABLE = "CREATE TABLE IF NOT EXISTS events (id INTEGER PRIMARY KEY, time_ms INTEGER, type TEXT, data TEXT)"


def copy(url: str, secret: str, database: sqlite3.Connection) -> None:
    database.execute(TABLE)
    while True:
        (after,) = database.execute("SELECT coalesce(max(id), 0) FROM events").fetchone()
        request = Request(f"{url}/api/v1/events?after={after}&limit=256", headers={"Authorization": f"Bearer {secret}"})
        with urlopen(request, timeout=30) as response:
            page = json.load(response)
        if gap := next((gap for gap in page.get("gaps", []) if gap["after"] < after <= gap["until"]), None):
            print(f"the world was restored: events {gap['after'] + 1} to {after} were rolled back", file=sys.stderr)
        elif page["last"] < after:
            sys.exit("the database is ahead of the world, which may have been restored from a backup")
        if page["missed"]:
            print(f"{page['missed']} events were deleted before they were copied", file=sys.stderr)
        if not page["events"]:
            return
        rows = [(event["id"], event["time_ms"], event["type"], json.dumps(event["data"])) for event in page["events"]]
        with database:
            database.executemany("INSERT INTO events VALUES (?, ?, ?, ?)", rows)


if __name__ == "__main__":
    if len(sys.argv) != 4:
        sys.exit(__doc__)
    try:
        copy(sys.argv[1].rstrip("/"), Path(sys.argv[2]).read_text().split()[0], sqlite3.connect(sys.argv[3]))
    except HTTPError as error:
        sys.exit(f"{error}: {error.read().decode()}")
    except OSError as error:
        sys.exit(str(error))
