#!/usr/bin/env python3
"""Writes a Rust program that names the public items that src/lib.rs does not cover yet: interface.py CRATE.json..., from rustdoc's JSON.

Each function is called with the types that it has, each struct whose fields are public is made by a full literal and taken apart, each enum is matched without `_`,
each trait is implemented with all of its methods, and each trait that a type implements is asked of it. What compiles against the crate as it was, and does not against
a later one, is a break.
"""

import json
import keyword
import re
import sys
from pathlib import Path

# Where what other crates define is public, and what the program calls it by its last name.
USED = """
serde::Deserialize serde::Serialize serde::de::DeserializeOwned std::any::Any std::borrow::Borrow std::borrow::Cow std::collections::BTreeMap
std::collections::BTreeSet std::collections::HashMap std::collections::HashSet std::error::Error std::ffi::OsStr std::fmt::Debug std::fmt::Display
std::future::Future std::hash::Hash std::net::SocketAddr std::ops::Range std::path::Path std::path::PathBuf std::pin::Pin std::process::ExitCode
std::ops::Deref std::ops::DerefMut std::str::FromStr std::sync::Arc std::time::Duration std::time::Instant std::time::SystemTime
""".split()
PRELUDE = """
AsRef Box Clone Copy Default DoubleEndedIterator Eq ExactSizeIterator Fn FnMut FnOnce From FromIterator Into IntoIterator Iterator Option Ord PartialEq PartialOrd
Result Send Sized String Sync ToString TryFrom Vec
""".split()
ELSEWHERE = {name.split("::")[-1]: name for name in USED} | {name: name for name in PRELUDE}
# Of the language or the derives, and named by nobody.
UNNAMED = {"StructuralPartialEq", "Drop", "Unpin", "Freeze", "RefUnwindSafe", "UnwindSafe", "UnsafeUnpin"}
# Hidden traits that a public function has as a bound. Their implementations are not recorded.
HIDDEN_BOUNDS = {"SqlStore"}

# The members of rustdoc's JSON that hold the numbers of items.
NUMBERED = {"id", "root", "items", "impls", "implementations", "fields", "variants", "tuple"}


def without_hidden(index):
    """Removes what is `#[doc(hidden)]`. The items of a hidden module stay, because a public path may re-export them."""
    hidden = {number for number, item in index.items() if "doc(hidden)" in str(item["attrs"])}
    for item in index.values():
        inner = next(iter(item["inner"].values()))
        if not isinstance(inner, dict):
            continue
        for key in {"items", "impls"} & inner.keys():
            inner[key] = [one for one in inner[key] if one not in hidden]
        if "struct" in item["inner"] and "plain" in inner["kind"]:
            plain = inner["kind"]["plain"]
            plain["has_stripped_fields"] |= not hidden.isdisjoint(plain["fields"])
            plain["fields"] = [one for one in plain["fields"] if one not in hidden]
    return {number: item for number, item in index.items() if number not in hidden}


def link(crates):
    """Merges the JSON of several crates into one, in which a re-export leads to the item that it names."""
    defined = {}
    for nth, data in enumerate(crates):
        for number, summary in data["paths"].items():
            if summary["crate_id"] == 0 and number in data["index"]:
                defined[summary["kind"], *summary["path"]] = f"{nth}:{number}"
    index, paths, roots = {}, {}, []
    for nth, data in enumerate(crates):
        foreign = {
            number: defined.get((summary["kind"], *summary["path"]))
            for number, summary in data["paths"].items()
            if summary["crate_id"] != 0
        }

        def renumbered(value, key, nth=nth, foreign=foreign):
            if isinstance(value, dict):
                return {name: renumbered(one, name) for name, one in value.items()}
            if isinstance(value, list):
                return [renumbered(one, key) for one in value]
            if isinstance(value, int) and key in NUMBERED:
                return foreign.get(str(value)) or f"{nth}:{value}"
            return value

        index |= {f"{nth}:{number}": renumbered(item, None) for number, item in data["index"].items()}
        paths |= {f"{nth}:{number}": summary for number, summary in data["paths"].items()}
        roots.append(renumbered(data["root"], "root"))
    return without_hidden(index), paths, roots


class Crate:
    def __init__(self, index, paths, roots):
        self.index, self.paths = index, paths
        self.public, self.lines, self.left_out, self.names, self.used = {}, [], [], set(), set()
        self.order = []
        for root in roots:
            self.enter(root, [index[root]["name"]])

    def item(self, number):
        return self.index.get(str(number))

    def walk(self, number, path):
        """Finds the shortest public path of everything."""
        item = self.item(number)
        if item is None:
            return
        kind, inner = next(iter(item["inner"].items()))
        if kind == "use":
            if inner["is_glob"]:
                target = self.item(inner["id"])
                for child in next(iter(target["inner"].values())).get("items", []) if target else []:
                    self.walk(child, path)
            elif inner["id"] is not None and self.item(inner["id"]):
                self.enter(inner["id"], path + [inner["name"]])
            else:
                self.order.append(("use", "::".join(path + [inner["name"]])))
                if inner["id"] is not None:
                    self.public.setdefault(str(inner["id"]), "::".join(path + [inner["name"]]))
            return
        self.enter(number, path + [item["name"]])

    def enter(self, number, path):
        item, number = self.item(number), str(number)
        name = "::".join(path)
        known = self.public.get(number)
        if known is None or len(known) > len(name):
            self.public[number] = name
        self.order.append((number, name))
        if "module" in item["inner"]:
            for child in item["inner"]["module"]["items"]:
                self.walk(child, path)

    # Types as they are written.

    def path(self, path):
        number = str(path["id"])
        if number in self.public:
            return self.public[number]
        summary = self.paths.get(number)
        last = path["path"].split("::")[-1]
        full = summary["path"] if summary else [last]
        if full[0] in ("std", "core", "alloc", "serde", "serde_core"):
            if full[-2:] == ["fmt", "Result"]:
                return "std::fmt::Result"
            if full[-3:] == ["io", "error", "Result"] or full[-2:] == ["io", "Result"]:
                return "std::io::Result"
            if full[1:3] == ["os", "fd"]:
                return f"std::os::fd::{full[-1]}"
            if full[-1] == "Formatter":
                return "std::fmt::Formatter"
            if full[-1] in ELSEWHERE:
                self.used.add(ELSEWHERE[full[-1]])
                return full[-1]
        if full[0].startswith(("oncesink", "rdkafka")) and "::".join(full) not in FOREIGN:
            raise ValueError(f"{'::'.join(full)} has no public path")
        return FOREIGN.get("::".join(full)) or "::".join(full)

    def arguments(self, args, elided):
        if not args:
            return ""
        if "parenthesized" in args:
            inner = args["parenthesized"]
            output = f" -> {self.type(inner['output'], elided)}" if inner["output"] else ""
            return "(" + ", ".join(self.type(one, elided) for one in inner["inputs"]) + ")" + output
        inner, parts = args["angle_bracketed"], []
        for one in inner["args"]:
            if one == "infer":
                parts.append("_")
            elif "lifetime" in one:
                parts.append(elided if elided and one["lifetime"] == "'_" else one["lifetime"])
            elif "type" in one:
                parts.append(self.type(one["type"], elided))
            else:
                parts.append(one["const"]["expr"])
        for one in inner["constraints"]:
            binding = one["binding"]
            if "equality" in binding:
                parts.append(f"{one['name']} = {self.type(binding['equality']['type'], elided)}")
            else:
                parts.append(f"{one['name']}: {self.bounds(binding['constraint'], elided)}")
        return f"<{', '.join(parts)}>" if parts else ""

    def named(self, path, elided=None):
        return self.path(path) + self.arguments(path["args"], elided)

    def type(self, it, elided=None):
        kind, inner = next(iter(it.items())) if isinstance(it, dict) else (it, None)
        if kind == "resolved_path":
            return self.named(inner, elided)
        if kind == "generic":
            return self.own if inner == "Self" and self.own else inner
        if kind == "primitive":
            return "!" if inner == "never" else inner
        if kind == "tuple":
            return "(" + "".join(self.type(one, elided) + ", " for one in inner).rstrip(" ") + ")"
        if kind == "slice":
            return f"[{self.type(inner, elided)}]"
        if kind == "array":
            return f"[{self.type(inner['type'], elided)}; {inner['len']}]"
        if kind == "borrowed_ref":
            life = inner["lifetime"] if inner["lifetime"] not in (None, "'_") else elided
            mutable = "mut " if inner["is_mutable"] else ""
            target = self.type(inner["type"], elided)
            if target.startswith("impl ") and " + " in target:
                target = f"({target})"
            return f"&{life + ' ' if life else ''}{mutable}{target}"
        if kind == "dyn_trait":
            bounds = [self.poly(one, elided) for one in inner["traits"]]
            bounds += [inner["lifetime"]] if inner["lifetime"] else []
            return f"(dyn {' + '.join(bounds)})"
        if kind == "impl_trait":
            return f"impl {self.bounds(inner, elided)}"
        if kind == "function_pointer":
            sig = inner["sig"]
            output = f" -> {self.type(sig['output'], None)}" if sig["output"] else ""
            return f"fn({', '.join(self.type(one, None) for _, one in sig['inputs'])}){output}"
        if kind == "qualified_path":
            own = self.type(inner["self_type"], elided)
            if not inner["trait"] or not inner["trait"]["path"]:
                return f"{own}::{inner['name']}"
            return f"<{own} as {self.named(inner['trait'], elided)}>::{inner['name']}{self.arguments(inner['args'], elided)}"
        raise ValueError(f"a type of kind {kind}")

    def poly(self, it, elided):
        lives = [one["name"] for one in it["generic_params"]]
        return (f"for<{', '.join(lives)}> " if lives else "") + self.named(it["trait"], elided)

    def bounds(self, bounds, elided=None):
        parts = []
        for one in bounds:
            if "trait_bound" in one:
                inner = one["trait_bound"]
                mark = {"none": "", "maybe": "?", "maybe_const": ""}[inner["modifier"]]
                parts.append(mark + self.poly(inner, elided))
            elif "outlives" in one:
                parts.append(one["outlives"])
        return " + ".join(parts)

    def generics(self, *several):
        """Parameters with their bounds, the names of types among them, and the where clause."""
        lives, types, names, wheres = [], [], [], []
        for generics in several:
            for one in generics["params"]:
                kind, inner = next(iter(one["kind"].items()))
                if kind == "lifetime":
                    outlives = " + ".join(inner["outlives"])
                    lives.append(one["name"] + (f": {outlives}" if outlives else ""))
                elif kind == "type" and not inner["is_synthetic"]:
                    bounds = self.bounds(inner["bounds"])
                    types.append(one["name"] + (f": {bounds}" if bounds else ""))
                    names.append(one["name"])
                elif kind == "const":
                    types.append(f"const {one['name']}: {self.type(inner['type'])}")
                    names.append(one["name"])
            for one in generics["where_predicates"]:
                kind, inner = next(iter(one.items()))
                if kind == "bound_predicate":
                    lead = [life["name"] for life in inner["generic_params"]]
                    lead = f"for<{', '.join(lead)}> " if lead else ""
                    wheres.append(f"{lead}{self.type(inner['type'])}: {self.bounds(inner['bounds'])}")
                elif kind == "lifetime_predicate":
                    wheres.append(f"{inner['lifetime']}: {' + '.join(inner['outlives'])}")
        return lives + types, names, (f" where {', '.join(wheres)}" if wheres else "")

    # Lines of the program.

    own = number = None

    def name(self, *parts):
        text = re.sub(r"\W+", "_", "_".join(parts)).strip("_").lower()
        text = re.sub("^oncesink_(cli_)?", r"\1", text) or text
        while text in self.names or keyword.iskeyword(text):
            text += "_"
        self.names.add(text)
        return text

    def write(self):
        seen = set()
        for number, name in self.order:
            if number == "use":
                self.lines.append(f"pub use {name} as {self.name('path', name)};")
                continue
            item = self.item(number)
            if number in seen:
                self.lines.append(f"pub use {name} as {self.name('path', name)};" if "macro" not in item["inner"] else f"pub use {name};")
                continue
            seen.add(number)
            self.number, self.own = number, None
            kind, inner = next(iter(item["inner"].items()))
            try:
                getattr(self, f"a_{kind}", self.another)(name, item, inner)
            except (ValueError, KeyError, AttributeError, TypeError) as error:
                self.left_out.append(f"{name}: {error!r}")
                self.lines.append(f"pub use {name} as {self.name('path', name)};")
        return self.lines

    def another(self, name, item, inner):
        self.left_out.append(f"{name}: {next(iter(item['inner']))}")

    def a_module(self, name, item, inner):
        if "::" in name:
            self.lines.append(f"\n// {name}")

    def a_macro(self, name, item, inner):
        self.lines.append(f"pub use {name};")

    a_proc_macro = a_macro

    def a_constant(self, name, item, inner):
        self.lines.append(f"pub const {self.name(name).upper()}: {self.type(inner['type']).replace('&', '&' + chr(39) + 'static ')} = {name};".replace("'static 'static", "'static"))

    a_static = a_constant

    def a_type_alias(self, name, item, inner):
        params, _, where = self.generics(inner["generics"])
        names = [one["name"] for one in inner["generics"]["params"]]
        own = name + (f"<{', '.join(names)}>" if names else "")
        self.lines.append(f"pub fn {self.name(name)}<{', '.join(params)}>(it: {own}) -> {self.type(inner['type'])}{where} {{ it }}")

    def a_function(self, name, item, inner, owner=None, generics=None):
        sig, header = inner["sig"], inner["header"]
        # `__D`: of a derive.
        if header["is_unsafe"] or any(one["name"] == "__D" for one in inner["generics"]["params"]):
            return
        given, _, _ = self.generics(generics) if generics else ([], [], "")
        params, _, where = self.generics(*([generics] if generics else []), inner["generics"])
        _, names, _ = self.generics(inner["generics"])
        inputs, has_self = sig["inputs"], bool(sig["inputs"]) and sig["inputs"][0][0] == "self"
        by_ref = has_self and "borrowed_ref" in inputs[0][1]
        output = self.type(sig["output"], "'s" if by_ref else None) if sig["output"] else ""
        lives = "'s" if by_ref and "'s" in output else None
        arguments = []
        for nth, (_, one) in enumerate(inputs):
            arguments.append(f"a{nth}: {self.type(one, lives if nth == 0 else None)}")
        if lives:
            params = [lives] + params
        asynchronous = "async " if header["is_async"] else ""
        constant = "const " if header["is_const"] and not params else ""
        called = name + (f"::<{', '.join(names)}>" if names else "")
        call = f"{called}({', '.join(f'a{nth}' for nth in range(len(inputs)))}){'.await' if asynchronous else ''}"
        given = f"<{', '.join(params)}>" if params else ""
        output = f" -> {output}" if output else ""
        self.lines.append(
            f"pub {constant}{asynchronous}fn {self.name(owner or '', name.split('>::')[-1] if owner else name)}{given}({', '.join(arguments)}){output}{where} {{ {call} }}"
        )

    def fields(self, numbers):
        return [(self.item(one)["name"], self.type(self.item(one)["inner"]["struct_field"])) for one in numbers]

    def is_open(self, item):
        return any(one == "non_exhaustive" or "non_exhaustive" in str(one) for one in item["attrs"])

    def a_struct(self, name, item, inner):
        params, names, where = self.generics(inner["generics"])
        lives = [one["name"] for one in inner["generics"]["params"] if "lifetime" in one["kind"]]
        given = f"<{', '.join(params)}>" if params else ""
        every = lives + names
        own = name + (f"<{', '.join(every)}>" if every else "")
        kind = inner["kind"]
        if kind == "unit":
            self.lines.append(f"pub fn {self.name(name)}() -> {own} {{ {name} }}")
        elif "plain" in kind:
            fields = self.fields(kind["plain"]["fields"])
            bare = ", ".join(one for one, _ in fields)
            if kind["plain"]["has_stripped_fields"] or self.is_open(item):
                self.lines.append(f"pub fn {self.name(name)}{given}(it: {own}){where} {{ {' '.join(f'let _: {one} = it.{field};' for field, one in fields)} }}")
            else:
                typed = ", ".join(f"{field}: {one}" for field, one in fields)
                self.lines.append(f"pub fn {self.name(name)}{given}({typed}) -> {own}{where} {{ {name} {{ {bare} }} }}")
                self.lines.append(f"pub fn {self.name(name, 'parts')}{given}(it: {own}){where} {{ let {name} {{ {', '.join(f'{field}: _' for field, _ in fields)} }} = it; }}")
        else:
            slots = kind["tuple"]
            if None in slots:
                self.lines.append(f"pub fn {self.name(name)}{given}(_: {own}){where} {{}}")
            else:
                typed = [self.type(self.item(one)["inner"]["struct_field"]) for one in slots]
                self.lines.append(f"pub fn {self.name(name)}{given}({', '.join(f'a{nth}: {one}' for nth, one in enumerate(typed))}) -> {own}{where} {{ {name}({', '.join(f'a{nth}' for nth in range(len(typed)))}) }}")
        self.impls(name, own, inner["impls"])

    def a_enum(self, name, item, inner):
        params, names, where = self.generics(inner["generics"])
        lives = [one["name"] for one in inner["generics"]["params"] if "lifetime" in one["kind"]]
        given = f"<{', '.join(params)}>" if params else ""
        every = lives + names
        own = name + (f"<{', '.join(every)}>" if every else "")
        arms = []
        for number in inner["variants"]:
            variant = self.item(number)
            path, kind = f"{name}::{variant['name']}", variant["inner"]["variant"]["kind"]
            if kind == "plain":
                arms.append(f"{path} => {path}")
            elif "tuple" in kind:
                bare = ", ".join(f"a{nth}" for nth in range(len(kind["tuple"])))
                arms.append(f"{path}({bare}) => {path}({bare})")
                typed = [self.type(self.item(one)["inner"]["struct_field"]) for one in kind["tuple"]]
                self.lines.append(f"pub fn {self.name(name, variant['name'])}{given}({', '.join(f'a{nth}: {one}' for nth, one in enumerate(typed))}) -> {own}{where} {{ {path}({bare}) }}")
            else:
                fields = self.fields(kind["struct"]["fields"])
                bare = ", ".join(one for one, _ in fields)
                arms.append(f"{path} {{ {bare} }} => {path} {{ {bare} }}")
                self.lines.append(f"pub fn {self.name(name, variant['name'])}{given}({', '.join(f'{one}: {kind}' for one, kind in fields)}) -> {own}{where} {{ {path} {{ {bare} }} }}")
        if self.is_open(item):
            arms.append("other => other")
        self.lines.append(f"pub fn {self.name(name)}{given}(it: {own}) -> {own}{where} {{ match it {{ {', '.join(arms)} }} }}")
        self.impls(name, own, inner["impls"])

    def impls(self, name, own, numbers):
        plain = []
        for number in numbers:
            one = self.item(number)["inner"]["impl"]
            if one["blanket_impl"] or one["is_negative"] or one["is_synthetic"] and one["generics"]["params"]:
                continue
            trait, target = one["trait"], one["for"].get("resolved_path")
            # rustdoc also lists implementations for other types that only mention this one.
            if target and self.public.get(str(target["id"])) != self.public[self.number]:
                continue
            self.own = self.type(one["for"])
            if trait is None:
                for child in one["items"]:
                    method = self.item(child)
                    kind, inner = next(iter(method["inner"].items()))
                    if kind == "function":
                        try:
                            self.a_function(f"<{self.own}>::{method['name']}", method, inner, name, one["generics"])
                        except ValueError as error:
                            self.left_out.append(f"{name}::{method['name']}: {error!r}")
                    elif kind == "assoc_const":
                        self.lines.append(f"pub const {self.name(name, method['name']).upper()}: {self.type(inner['type']).replace('&', '&' + chr(39) + 'static ')} = <{self.own}>::{method['name']};".replace("'static 'static", "'static"))
                    else:
                        self.left_out.append(f"{name}::{method['name']}: {kind}")
            elif trait["path"].split("::")[-1] not in UNNAMED | HIDDEN_BOUNDS:
                try:
                    bound = self.named(trait, "'static")
                except ValueError as error:
                    self.left_out.append(f"{name}: {error!r}")
                    continue
                params, _, where = self.generics(one["generics"])
                if not one["generics"]["params"]:
                    plain.append(bound)
                elif all("lifetime" in param["kind"] for param in one["generics"]["params"]) and "'" not in bound:
                    lives = ", ".join(param["name"] for param in one["generics"]["params"])
                    self.lines.append(f"pub fn {self.name(name, 'is', trait['path'])}<{lives}>() {{ fn is<T: {bound}>() {{}} is::<{self.own}>() }}")
                elif "Deserialize" in bound and "<" in own:
                    self.left_out.append(f"{name}: Deserialize with type parameters")
                elif "Deserialize" in bound:
                    plain.append("serde::de::DeserializeOwned")
                elif "<" not in bound:
                    self.lines.append(f"pub fn {self.name(name, 'is', trait['path'])}<{', '.join(params)}>(){where} {{ fn is<T: {bound}>() {{}} is::<{self.own}>() }}")
                else:
                    self.lines.append(f"pub fn {self.name(name, 'is', trait['path'])}<{', '.join(params)}>(it: {self.own}) -> impl {self.named(trait)}{where} {{ it }}")
            self.own = None
        if plain:
            own = re.sub(r"'\w+", "'_", own)
            self.lines.append(f"pub fn {self.name(name, 'is')}() {{ fn is<T: {' + '.join(sorted(set(plain)))}>() {{}} is::<{own}>() }}")

    def calls(self, name, item, inner):
        """Calls each method of a trait on a type parameter that implements it."""
        trait = {"id": self.number, "path": item["name"], "args": None}
        bound = {"trait_bound": {"modifier": "none", "generic_params": [], "trait": trait}}
        parameter = {"name": "It", "kind": {"type": {"is_synthetic": False, "bounds": [bound]}}}
        generics = {"params": [parameter], "where_predicates": []}
        self.own = "It"
        for child in map(self.item, inner["items"]):
            if "function" not in child["inner"]:
                continue
            try:
                self.a_function(f"<It>::{child['name']}", child, child["inner"]["function"], name, generics)
            except ValueError as error:
                self.left_out.append(f"{name}::{child['name']}: {error!r}")
        self.own = None

    def a_trait(self, name, item, inner):
        if item["name"] in CALLED:
            self.calls(name, item, inner)
            return
        params, names, where = self.generics(inner["generics"])
        own = name + (f"<{', '.join(names)}>" if names else "")
        body, marked = [], ""
        for number in inner["items"]:
            child = self.item(number)
            kind, one = next(iter(child["inner"].items()))
            if kind == "assoc_type":
                body.append(f"type {child['name']} = {ASSOCIATED.get(child['name'], '()')};")
            elif kind == "assoc_const":
                typed = self.type(one["type"]).replace("&", "&'static ").replace("'static 'static", "'static")
                value = VALUES.get(typed) or one["value"] or "panic!()"
                body.append(f"const {child['name']}: {typed} = {value};")
            elif kind == "function":
                sig = one["sig"]
                lives, _, holds = self.generics(one["generics"])
                inputs = []
                for nth, (argument, kind) in enumerate(sig["inputs"]):
                    inputs.append(f"{'self' if argument == 'self' else f'_{nth}'}: {self.type(kind)}")
                output = f" -> {self.type(sig['output'])}" if sig["output"] else ""
                given = f"<{', '.join(lives)}>" if lives else ""
                if "'async_trait" in given:
                    # As its author wrote it.
                    is_async, given, holds = True, "", ""
                    output = re.sub(r"^ -> Pin<Box<\(dyn Future<Output = (.*)> \+ Send \+ 'async_trait\)>>$", r" -> \1", output)
                    inputs = [re.sub(r"'life\d+ ", "", re.sub(r"<'life\d+>", "<'_>", one)) for one in inputs]
                    marked = "#[oncesink::async_trait]\n"
                else:
                    is_async = one["header"]["is_async"]
                inputs = [SELF.get(one, one) for one in inputs]
                output = "" if output == " -> ()" else output
                body.append(f"{'async ' if is_async else ''}fn {child['name']}{given}({', '.join(inputs)}){output}{holds} {{ panic!() }}")
        given = f"<{', '.join(params)}>" if params else ""
        self.lines.append(f"{marked}impl{given} {own} for Own{where} {{\n    " + "\n    ".join(body) + "\n}")


SELF = {"self: &Self": "&self", "self: &mut Self": "&mut self", "self: Self": "self"}
# Traits that are sealed or that need hidden types. Their methods are called instead of implemented.
CALLED = {"Database", "Decode", "DriverDatabase", "FromRecord", "Handler", "OutboxConnection"}
FOREIGN = {
    "oncesink_engine::clients::kafka::consumer::ClientError": "oncesink::kafka::ClientError",
    "oncesink_sql::offsets::store::SqlStore": "oncesink::offsets::SqlStore",
    "oncesink_sql::outbox::OutboxStore": "oncesink::relay::OutboxStore",
    "serde_json::value::Value": "serde_json::Value",
    "sqlx_core::error::Error": "oncesink::sqlx::Error",
    "sqlx_core::error::DatabaseError": "oncesink::sqlx::error::DatabaseError",
    "sqlx_core::executor::Executor": "oncesink::sqlx::Executor",
    "sqlx_postgres::connection::PgConnection": "oncesink::sqlx::PgConnection",
    "sqlx_sqlite::connection::SqliteConnection": "oncesink::sqlx::SqliteConnection",
    "metrics::common::Unit": "metrics::Unit",
    "tokio::io::async_fd::AsyncFd": "tokio::io::unix::AsyncFd",
    "tokio::sync::mpsc::unbounded::UnboundedSender": "tokio::sync::mpsc::UnboundedSender",
    "uuid::Uuid": "oncesink::Uuid",
}
ASSOCIATED = {"Database": "oncesink::postgres::Postgres", "Store": "Own", "Target": "Own", "Config": "oncesink::relay::OutboxKeys"}
VALUES = {"&'static str": '""', "&'static [&'static str]": "&[]", "oncesink::Statements": "oncesink::Statements::Foreign"}

HEAD = """// @generated by interface.py. Do not edit.
//! The public items that a version added or changed, as a program of that time may use them.

#![allow(clippy::all, deprecated, missing_docs, unused_imports, unused_parens, unused_variables)]
"""


def without_names(text: str) -> str:
    """Removes the generated names, which depend on the order of the items."""
    text = re.sub(r"(?m)^(pub (?:const )?(?:async )?fn|pub const) \w+", r"\1", text)
    return re.sub(r"(?m)^(pub use \S+) as \w+;", r"\1;", text)


def only_new(lines: list[str]) -> list[str]:
    """Removes the items that a module of src/lib.rs already has, and the headings that are then empty.

    Other traits require `Store` or `EntryTarget`, so these two accompany every new implementation for `Own`.
    """
    folder = Path(__file__).parent / "src"
    modules = re.findall(r"pub mod (\w+);", (folder / "lib.rs").read_text(encoding="utf-8"))
    recorded = without_names("".join((folder / f"{name}.rs").read_text(encoding="utf-8") for name in modules))

    headings = {line for line in lines if line.startswith("\n// ")}
    new = {line for line in lines if f"\n{without_names(line)}\n" not in recorded} - headings
    if any(" for Own" in line for line in new):
        new |= {line for line in lines if re.search(r"::(Store|EntryTarget) for Own", line)}

    kept = [line for line in lines if line in new or line in headings]
    return [line for at, line in enumerate(kept) if new.intersection(kept[at : at + 2])]


def main():
    crates = []
    for name in sys.argv[1:]:
        with open(name, encoding="utf-8") as file:
            crates.append(json.load(file))
    crate = Crate(*link(crates))
    lines, used = only_new(crate.write()), crate.used
    print("\n".join(crate.left_out), file=sys.stderr)
    print(HEAD)
    print("\n".join(f"use {name};" for name in sorted(used) if "::" in name))
    print("\n/// Implements every public trait.\n#[derive(Debug, serde::Deserialize)]\npub struct Own;")
    print("\n".join(lines))


if __name__ == "__main__":
    main()
