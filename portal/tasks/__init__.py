"""Background tasks started by a user, who can watch their progress or be notified by email."""
