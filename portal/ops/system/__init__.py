"""The system status page, and the stored results of backups and checks."""
