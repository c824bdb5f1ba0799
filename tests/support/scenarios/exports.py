"""Download a campaign's exports."""

import csv
import io
import zipfile
from datetime import UTC, datetime, timedelta

from portal.worker import make_worker
from tests.support.app import submit


def read_csv(data):
    return list(csv.DictReader(io.StringIO(data.decode("utf-8-sig"))))


def export_listings(site):
    """Select Export all, and return each work's listings by title, in the order of the companies' files."""
    staff = site.client(site.scenario.staff)
    task_url = submit(staff, f"/campaigns/{site.scenario.campaign_id}/tables", on="/account").location
    make_worker(site.app.extensions["rensho-installation"]).drain(datetime.now(UTC) + timedelta(seconds=1))
    listings = {}
    with zipfile.ZipFile(io.BytesIO(staff.get(f"{task_url}/file").data)) as archive:
        for name in sorted(name for name in archive.namelist() if name.startswith("works/")):
            for row in read_csv(archive.read(name)):
                listings.setdefault(row["Title"], []).append(row["Listing"])
    return listings
