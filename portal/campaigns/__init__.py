"""Campaigns: a dispute with one addressee, its participants and its escalation stage."""
