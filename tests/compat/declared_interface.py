"""The interface that a binary declares, as a set of one-line facts without any prose."""
import json
import re
import shlex

import servers

METHODS = ("get", "head", "put", "post", "patch", "delete")
# What a boolean parameter accepts. tests/integration/contract_test.py sends each to every such parameter.
BOOLEAN_SPELLINGS = ("0", "1", "false", "true")
# Labels whose values are a fixed vocabulary that alerts and dashboards select by.
ENUM_LABELS = ("cause", "certificate", "code", "db", "direction", "limit", "log", "mode", "op", "outcome", "port",
               "reason", "stage", "state")


class OpenApi:
    """Routes, parameters, headers and fields. The integration tests check that they are served."""

    def __init__(self, document):
        self.document = document

    def resolve(self, item):
        while "$ref" in item:
            path, item = item["$ref"].split("/")[1:], self.document
            for name in path:
                item = item[name]
        return item

    def facts(self):
        for path, item in self.document["paths"].items():
            for method in filter(item.__contains__, METHODS):
                route = f"{method.upper()} {path}"
                yield f"route {route}"
                parameters = item.get("parameters", []) + item[method].get("parameters", [])
                yield from self.request_facts(f"request {route}", parameters, item[method])
                for status, response in item[method]["responses"].items():
                    if not status.endswith("XX"):
                        yield from self.response_facts(f"response {route} {status}", response)

    def request_facts(self, prefix, parameters, operation):
        for parameter in map(self.resolve, parameters):
            if parameter["in"] != "path":
                place = f"{prefix} {parameter['in']} {parameter['name']}"
                yield place if parameter.get("required") else f"{place} optional"
                schema = parameter["schema"]
                values = BOOLEAN_SPELLINGS if schema.get("type") == "boolean" else schema.get("enum", [])
                yield from (f"{place} = {value}" for value in values)
        body = self.resolve(operation.get("requestBody", {}))
        for content in body.get("content", {}).values():
            yield from self.schema_facts(f"{prefix} body ", content.get("schema", {}), True)

    def response_facts(self, prefix, response):
        response = self.resolve(response)
        yield prefix
        yield from (f"{prefix} header {name}" for name in response.get("headers", {}))
        for media_type, content in response.get("content", {}).items():
            yield f"{prefix} type {media_type}"
            if media_type == "application/json":
                yield from self.schema_facts(f"{prefix} body ", content.get("schema", {}), False)

    def schema_facts(self, path, schema, is_request):
        """A request's field must stay optional, and a response's field must stay required."""
        schema = self.resolve(schema)
        for alternative in (each for name in ("oneOf", "anyOf", "allOf")
                            for each in schema.get(name, [])):
            yield from self.schema_facts(path, alternative, is_request)
        types = schema.get("type", [])
        yield from (f"{path} {name}" for name in ([types] if isinstance(types, str) else types))
        values = [schema["const"]] if "const" in schema else schema.get("enum", [])
        if is_request and types == "boolean" and not values:
            values = [False, True]
        yield from (f"{path} = {value}" for value in values)
        if "items" in schema:
            yield from self.schema_facts(f"{path}[]", schema["items"], is_request)
        required = schema.get("required", [])
        if is_request:
            yield from (f"{path}.{name} optional" for name in schema.get("properties", {})
                        if name not in required)
        else:
            yield from (f"{path}.{name} required" for name in required)
        for name, field in schema.get("properties", {}).items():
            yield from self.schema_facts(f"{path}.{name}", field, is_request)


def openapi_facts(document):
    return {" ".join(fact.split()) for fact in OpenApi(document).facts()}


def metric_facts(exposition):
    facts = {f"metric {name} {kind}"
             for name, kind in re.findall(r"^# TYPE (\w+) (\w+)$", exposition, re.M)}
    for name, labels in re.findall(r"^(\w+)\{(.*)\} \S+$", exposition, re.M):
        for label, value in re.findall(r'(\w+)="((?:[^"\\]|\\.)*)"', labels):
            facts.add(f"metric {name} label {label}" + (f" = {value}" * (label in ENUM_LABELS)))
    return facts


def command_facts(fish_completion):
    """Commands and flags. The fish script is generated from the parser and names all of them."""
    facts = set()
    for line in fish_completion.splitlines():
        words = shlex.split(re.sub(r" -d '.*", "", line))
        if "-n" not in words or "__names" in line:
            continue
        condition = words[words.index("-n") + 1].partition("; and not")[0]
        command = " ".join(["ouro", *re.findall(r"__fish_seen_subcommand_from (\S+?)(?:;|$)",
                                                condition)])
        options = list(zip(words, words[1:]))
        flags = [{"-l": "--", "-s": "-"}[kind] + name for kind, name in options
                 if kind in ("-l", "-s")]
        choices = [choice for kind, text in options if kind == "-a" for choice in text.split()]
        if not flags:
            facts.update(f"command {command} {word}" for word in choices)
        takes_value = "-x" in words or "-r" in words
        for flag in flags:
            facts.add(f"flag {command} {flag}" + " VALUE" * takes_value)
            facts.update(f"flag {command} {flag} = {choice}" for choice in choices)
    return facts


def setting_facts(binary, values, directory):
    """Settings, and the variables that set those in `values`, whose paths are relative to `directory`."""
    variables = {f"OURO_{name.upper()}": value for name, value in values.items()
                 if "." not in name}  # a setting in a table has no variable
    shown = servers.run(binary, "config", "show", "--json", cwd=directory, **variables)
    assert shown.returncode == 0, shown
    facts = set()
    for setting in json.loads(shown.stdout)["settings"]:
        name = setting["name"]
        facts.add(f"setting {name}")
        if setting["live"]:
            facts.add(f"setting {name} reloads")
        if setting["origin"] == "environment":
            facts.add(f"setting {name} variable OURO_{name.upper()}")
    return facts


def source_error_facts(root, codes):
    """Those of `codes` that the sources still contain as a string literal."""
    text = "".join(path.read_text() for folder in ("base", "net", "src/api")
                   for path in (root / folder).rglob("*.[ch]pp"))
    return {f"error-code {code}" for code in codes if f'"{code}"' in text}
