"""Import a member list in one step, as the API does after its comparison."""

from portal.members.registry.importer import apply_import, plan_import


def import_members(session, act, *, data, shown=None, choices=None):
    return apply_import(session, act, plan=plan_import(session, act, data=data, choices=choices), shown=shown)
