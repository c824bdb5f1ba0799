"""Works lists: each member's works for a campaign, their submissions, and overlapping claims."""
