"""The count, sum, minimum and maximum of a query, added up exactly over its pages."""
import dataclasses
import decimal
import json
from decimal import Decimal

from ._runtime import logger
from ._transport import Transport
from ._wire import Json
from .errors import NotApplied
from .queries import QueryRequests

GROUPS_MAX = 1000
SUM_DIGITS_MAX = 1000

Scalar = None | bool | int | Decimal | str


@dataclasses.dataclass(frozen=True)
class Totals:
    """A number is an int if the nodes wrote it as one, and otherwise a Decimal."""

    count: int = 0
    sum: int | Decimal = 0
    min: Scalar = None
    max: Scalar = None
    value: Scalar = None  # of a group: its value of the field `group_by`
    groups: tuple["Totals", ...] = ()  # ascending by value


def _sort_key(value: Scalar) -> tuple[int, Scalar]:
    """The order of an index. It also keeps True apart from 1."""
    return 0 if value is None else 1 if isinstance(value, bool) else 3 if isinstance(value, str) else 2, value


def _exact_sum(a: int | Decimal, b: int | Decimal) -> int | Decimal:
    if isinstance(a, int) and isinstance(b, int):
        return a + b
    context = decimal.Context(SUM_DIGITS_MAX, Emin=decimal.MIN_EMIN, Emax=decimal.MAX_EMAX, traps=[decimal.Inexact])
    try:
        return context.add(a, b) if a else b
    except decimal.Inexact:
        raise NotApplied("too_many", f"the exact sum has more than {SUM_DIGITS_MAX} digits") from None


def _add(totals: Totals, part: Json) -> Totals:
    minimums = [each for each in (totals.min, part.get("min")) if each is not None]
    return Totals(totals.count + part["count"], _exact_sum(totals.sum, part.get("sum", 0)),
                  min(minimums, key=_sort_key, default=None), max(totals.max, part.get("max"), key=_sort_key),
                  part.get("value"))


async def read_totals(transport: Transport, requests: QueryRequests, **paths: str | None) -> Totals:
    wanted = {name: path for name, path in paths.items() if path is not None}
    overall, cursor = Totals(), ""
    groups: dict[tuple[int, Scalar], Totals] = {}
    while True:
        request = requests.page(cursor, count=True, **wanted)
        response = await transport.send(request)
        if missed := response.headers.get("ouro-missed"):
            logger.warning("the count of %s may be too low: some keys may be only on %s", request.path, missed)
        with request.decoding():
            page = json.loads(response.body, parse_float=Decimal)
            more = page["more"]
            overall = _add(overall, page)
            for group in page.get("groups", ()):
                key = _sort_key(group["value"])
                groups[key] = _add(groups.get(key, Totals()), group)
            cursor = page["cursor"] if more else ""
        if len(groups) > GROUPS_MAX:
            raise NotApplied("too_many", f"the query has more than {GROUPS_MAX} groups")
        if not more:
            return dataclasses.replace(overall, groups=tuple(groups[key] for key in sorted(groups)))
