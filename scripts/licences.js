// Makes the text of dist/LICENSES.txt.
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { root } from './root.js';

const HEADING = `The bundles in bin/ and the page in board/ contain code from the packages below.
All other dependencies are installed in node_modules, each with its own licence file.
`;

/** The licences of all packages among the inputs of these esbuild metafiles, which must be distributed with them. */
export function licences(metafiles) {
  const directories = new Set(metafiles.flatMap(packagesIn));
  return [HEADING, ...[...directories].sort().map(notice)].join(`\n${'-'.repeat(80)}\n\n`);
}

/** The first line of a file that contains packages, given its entry in the outputs of a metafile; otherwise empty. */
export function packageComment(output) {
  const names = new Set(packagesIn(output).map((directory) => directory.split('node_modules/').at(-1)));
  return names.size === 0 ? '' : `// Contains ${[...names].join(', ')}; see ../LICENSES.txt\n`;
}

function packagesIn({ inputs }) {
  const directory = /^(?:.*\/)?node_modules\/(?:@[^/]+\/)?[^/]+/;
  return Object.keys(inputs).flatMap((path) => directory.exec(path)?.[0] ?? []);
}

function notice(directory) {
  const read = (path) => readFileSync(join(root, directory, path), 'utf8');
  const manifest = JSON.parse(read('package.json'));
  const file = readdirSync(join(root, directory)).find((one) => /^(licen[cs]e|copying)/i.test(one));
  const text = file === undefined ? reference(manifest) : read(file).replaceAll('\r\n', '\n').trim();
  return `${manifest.name} ${manifest.version}: ${manifest.license}\n\n${text}\n`;
}

/** For a package that names its licence but does not include the text. */
function reference({ author, contributors = [], license, name }) {
  const authors = [author ?? [], contributors].flat().map((person) => person.name ?? person.replace(/ *[<(].*/, ''));
  return `By ${authors.join(', ') || `the authors of ${name}`}. Licence text: https://spdx.org/licenses/${license}.html`;
}
