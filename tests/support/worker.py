"""Run the worker's jobs in the test's process."""

from flask import Flask

from portal.jobs.registry import JobRegistry, Lane
from portal.signoffs.jobs import register_jobs


def run_worker(app: Flask) -> None:
    app.extensions["rensho-worker"]().drain()


def run_jobs(at):
    registry = JobRegistry()
    register_jobs(registry)
    registry.create_worker(Lane.fast).drain(at=at)
