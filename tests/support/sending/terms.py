"""Open Review again after a letter was sent."""


def reopen_review(site):
    site.scenario.edit("keep", "never raise")
    return site.get(site.scenario.staff, f"/drafts/{site.scenario.letter.id}/review")
