"""Describe and compare an application's commands, settings and API."""

from collections.abc import Iterator
from pathlib import Path

import click
from flask import Flask

from tools.surface.fields import Field, Fields, compare_inputs, compare_outputs
from tools.surface.openapi import describe_api
from tools.surface.settings import find_settings
from tools.surface.snapshot import Surface


def describe_application(app: Flask, folder: Path) -> Surface:
    """Return the fields of each command, setting, request and response. *folder* is scratch space."""
    with app.app_context():
        commands = dict(_iter_commands(app.cli.commands["portal"], "rensho"))
    return {
        "commands": commands,
        "settings": {name: {} for name in find_settings(folder)},
        **describe_api(app.test_client().get("/api/v1/openapi.json").get_json()),
    }


def compare_application(released: Surface, current: Surface) -> Iterator[str]:
    """Yield each change that could break a program written for the release."""
    for section, entries in current.items():
        compare = compare_outputs if section == "responses" else compare_inputs
        for name, fields in released[section].items():
            if name in entries:
                yield from (f"{name}: {problem}" for problem in compare(fields, entries[name]))
            else:
                yield f"{name} was removed"


def _iter_commands(command: click.Command, name: str) -> Iterator[tuple[str, Fields]]:
    arguments = [parameter for parameter in command.params if isinstance(parameter, click.Argument)]
    fields = {f"argument {number}": _describe_parameter(item) for number, item in enumerate(arguments, 1)}
    for option in command.params:
        if isinstance(option, click.Option):
            fields |= dict.fromkeys((*option.opts, *option.secondary_opts), _describe_parameter(option))
    yield name, fields
    if isinstance(command, click.Group):
        context = click.Context(command)
        for word in {*command.list_commands(context), *command.commands}:
            if subcommand := command.get_command(context, word):
                yield from _iter_commands(subcommand, f"{name} {word}")


def _describe_parameter(parameter: click.Parameter) -> Field:
    field = Field(types=["flag" if getattr(parameter, "is_flag", False) else "value"])
    if parameter.multiple or parameter.nargs == -1:
        field["types"].append("repeated")
    if parameter.required:
        field["required"] = True
    if isinstance(parameter.type, click.Choice):
        field["choices"] = [str(choice) for choice in parameter.type.choices]
    return field
