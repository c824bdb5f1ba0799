"""Load a sandbox's code once, and fork a process for each file. Run by `tests.support.pdf_speedups`.

Each child runs the sandbox's own entry point, so it sets the real limits and shares nothing with the next.
"""

import gc
import importlib
import io
import os
import pickle
import signal
import sys
import traceback

sandbox = importlib.import_module(sys.argv[1])
if hasattr(sandbox, "_preload"):
    sandbox._preload()
else:
    importlib.import_module("portal.lib.pdf.uploads.cleaning")
    gc.freeze()

while sys.stdin.buffer.peek():
    sys.argv[1:], data, timeout = pickle.load(sys.stdin.buffer)
    reader, writer = os.pipe()
    if not (child := os.fork()):
        try:
            signal.setitimer(signal.ITIMER_REAL, timeout)
            os.dup2(writer, 1)
            sys.stdin = io.TextIOWrapper(io.BytesIO(data))
            (sandbox.main if hasattr(sandbox, "main") else sandbox._main)()
            sys.stdout.flush()
            os._exit(0)
        except BaseException:
            traceback.print_exc()
        finally:
            os._exit(1)
    os.close(writer)
    with os.fdopen(reader, "rb") as pipe:
        output = pipe.read()
    pickle.dump((os.waitstatus_to_exitcode(os.waitpid(child, 0)[1]), output), sys.stdout.buffer)
    sys.stdout.flush()
