"""Reads workbooks in a process of its own, which may die of them. Imports nothing of the portal.

A file of a few kilobytes can name a cell a million rows down and make a reader ask for hundreds of
gigabytes; another inflates without end. So each part is looked through before anything is built of it, and
all of it happens under limits of the operating system: whatever gets past kills only this process.
"""
