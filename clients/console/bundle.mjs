// Bundles the console into the folder that the argument names. build.sh runs it once the packages are installed.

import { mkdirSync, readFileSync, readdirSync, writeFileSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { build } from "esbuild";
import { gzip } from "libdeflate";
import { minifySync } from "oxc-minify";

const ENTRY = "src/main.tsx";
const TARGET = "es2022";
/** The highest level of libdeflate, whose output is 4% smaller than that of zlib. */
const GZIP_LEVEL = 12;
const output = process.argv[2];

/** @type {(name: string, content: string | Uint8Array) => void} */
function writeFile(name, content) {
  const path = join(output, name);
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, content);
  writeFileSync(`${path}.gz`, gzip(Buffer.from(content), GZIP_LEVEL));
}

/** @type {(inputs: string[]) => string} */
function collectLicenses(inputs) {
  const folders = new Set(inputs.flatMap((path) => path.match(/^.*node_modules\/(@[^/]+\/)?[^/]+/)?.[0] ?? []));
  const sections = [...folders].sort().map((folder) => {
    const { name, version, license } = JSON.parse(readFileSync(join(folder, "package.json"), "utf8"));
    const file = readdirSync(folder).find((entry) => /^licen[cs]e/i.test(entry));
    if (!file) throw new Error(`the package ${name} has no licence file`);
    return `${name} ${version} (${license})\n\n${readFileSync(join(folder, file), "utf8").trim()}\n`;
  });
  return ["The console contains these npm packages.\n", ...sections].join(`\n${"-".repeat(80)}\n\n`);
}

/**
 * A second pass after esbuild's saves another 3%.
 * @type {(name: string, code: string) => string}
 */
function minifyScript(name, code) {
  const result = minifySync(name, code, { module: true, compress: { target: TARGET } });
  if (result.errors.length > 0) throw new Error(`${name}: ${result.errors[0].message}`);
  return result.code;
}

const { metafile, outputFiles } = await build({
  entryPoints: [ENTRY],
  outdir: "assets",
  entryNames: "[name]-[hash]",
  chunkNames: "[hash]",
  publicPath: "/console/assets",
  bundle: true,
  splitting: true,
  format: "esm",
  target: TARGET,
  charset: "utf8",
  minify: true,
  legalComments: "none",
  metafile: true,
  write: false,
  logLevel: "warning",
}).catch(() => process.exit(1));

const [script, { cssBundle, imports }] = Object.entries(metafile.outputs).find(([, file]) => file.entryPoint === ENTRY);
for (const file of outputFiles) {
  const name = `assets/${basename(file.path)}`;
  if (name.endsWith(".js")) writeFile(name, minifyScript(name, file.text));
  // The entry's style sheet already contains those of all pages.
  else if (name === cssBundle) writeFile(name, file.contents);
}

const preloads = imports.filter((file) => file.kind === "import-statement").map((file) => basename(file.path));
const tags = [
  `<link rel="stylesheet" href="/console/${cssBundle}">`,
  `<script type="module" src="/console/${script}"></script>`,
  ...preloads.map((name) => `<link rel="modulepreload" href="/console/assets/${name}">`),
];
writeFile("index.html", readFileSync("src/index.html", "utf8").replace("</head>", `${tags.join("\n")}\n</head>`));
writeFile("licenses.txt", collectLicenses(Object.keys(metafile.inputs)));
