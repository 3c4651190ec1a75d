"""The two ways in which a call can fail."""


class Error(Exception):
    """A failed call; always a NotApplied or an OutcomeUnknown.

    `code` says why the last attempt failed. It is a code of the REST API, or one of unreachable, untrusted,
    connection_lost, timeout, bad_response, bucket_exists, watch_closed and watch_ended. `status` is 0 if there was no
    response.
    """

    def __init__(self, code: str, detail: str, status: int = 0, idempotency_key: str | None = None) -> None:
        super().__init__(code, detail, status, idempotency_key)
        self.code, self.detail, self.status, self.idempotency_key = code, detail, status, idempotency_key

    def __str__(self) -> str:
        return f"{self.code}: {self.detail}"


class NotApplied(Error):
    """No attempt changed anything. Every failed read raises this."""


class OutcomeUnknown(Error):
    """The write may have taken effect, or may still do so.

    Repeating the call with this error's `idempotency_key` applies it at most once. An update by query has none.
    """
