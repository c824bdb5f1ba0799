"""Let a lower layer call a function of a higher one, which `portal.wiring.callbacks` installs at startup.

Callbacks are not signals, because rules depend on their answers.
"""

from collections.abc import Callable


class Callback[**P, T]:
    """A function that is installed once per process.

    Calling it before then raises `RuntimeError`, so that no rule is skipped unnoticed.
    """

    def __init__(self, name: str) -> None:
        self.name = name
        self.function: Callable[P, T] | None = None

    def install(self, function: Callable[P, T]) -> None:
        self.function = function

    def __call__(self, *args: P.args, **kwargs: P.kwargs) -> T:
        if self.function is None:
            raise RuntimeError(f"The callback {self.name} is not installed. See portal.wiring.callbacks.")
        return self.function(*args, **kwargs)
