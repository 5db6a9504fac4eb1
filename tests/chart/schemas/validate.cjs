/*
 * Reads a JSON list of Kubernetes objects from each line of stdin, and prints a line with the list of their errors.
 *
 * The validators of kubernetes-models detect wrong types and missing fields, but ignore unknown fields. The objects are
 * therefore wrapped in proxies that record each access: a field that the validator never reads is unknown.
 */
const { resolve } = require("node:path");

function watched(value, path, seen) {
  if (value === null || typeof value !== "object") return value;
  const asked = new Set();
  const children = new Map();
  seen.push({ value, path, asked });
  return new Proxy(value, {
    get(target, key) {
      asked.add(key);
      if (!children.has(key)) children.set(key, watched(target[key], `${path}/${String(key)}`, seen));
      return children.get(key);
    },
  });
}

function unknownFields(seen) {
  return seen
    .filter(({ value, asked }) => !Array.isArray(value) && asked.size > 0)
    .flatMap(({ value, path, asked }) =>
      Object.keys(value).filter((key) => !asked.has(key)).map((key) => `${path}/${key}: unknown field`));
}

function modelOf(object) {
  const [group, version] = object.apiVersion.includes("/") ? object.apiVersion.split("/") : ["", object.apiVersion];
  const packages = {
    "gateway.networking.k8s.io": "@kubernetes-models/gateway-api",
    "monitoring.coreos.com": "@kubernetes-models/prometheus-operator",
  };
  const name = packages[group] ?? "kubernetes-models";
  return require(resolve(process.argv[2], "node_modules", name, group, version, `${object.kind}.js`))[object.kind];
}

function complaintsOf(object) {
  const seen = [];
  const complaints = [];
  try {
    const Model = modelOf(object);
    new Model(object).validate();
    // The Gateway API validators work on a copy, so only their type checks apply.
    if (!object.apiVersion.startsWith("gateway.")) Model.prototype.validate.call(watched(object, "", seen));
  } catch (error) {
    complaints.push(error.message);
  }
  return complaints.concat(unknownFields(seen));
}

require("node:readline").createInterface({ input: process.stdin }).on("line", (line) =>
  console.log(JSON.stringify(JSON.parse(line).flatMap((object) =>
    complaintsOf(object).map((text) => `${object.kind} ${object.metadata.name}: ${text}`)))));
