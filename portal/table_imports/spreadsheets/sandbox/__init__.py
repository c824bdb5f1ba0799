"""The sandboxed subprocess that reads untrusted workbooks. It imports nothing from the portal.

A file of a few kilobytes can refer to a cell a million rows down and make a reader allocate hundreds of
gigabytes, or it can be a ZIP bomb. Each part is therefore scanned before it is parsed, and operating system
limits ensure that anything the scan misses kills only this process.
"""
