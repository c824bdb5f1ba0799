"""The jobs of ``test_jobs.py``, one module for each subject."""
