import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';
import type { Nodes } from 'mdast';
import { expect, test } from 'vitest';
import { SCENES } from '../support/guides/scenes.ts';
import { nodesOf } from '../support/markdown.ts';

const ROOT = join(import.meta.dirname, '../..');

const filesIn = (folder: string, name: RegExp): string[] =>
  readdirSync(join(ROOT, folder), { recursive: folder !== '.', encoding: 'utf8' })
    .filter((path) => name.test(path))
    .map((path) => join(folder, path));

const read = (path: string): string => readFileSync(join(ROOT, path), 'utf8');

const textOf = (node: Nodes): string => {
  if ('children' in node) return node.children.map(textOf).join('');
  return 'value' in node ? node.value : '';
};

/** The anchors that GitHub gives to headings. A repeated one gets a number. */
function anchorsOf(nodes: readonly Nodes[]): string[] {
  const names = nodes
    .filter(({ type }) => type === 'heading')
    .map((heading) => textOf(heading).toLowerCase())
    .map((text) => text.replace(/[^\p{L}\p{N} _-]/gu, '').replaceAll(' ', '-'));
  return names.map((name, at) => {
    const repeats = names.slice(0, at).filter((other) => other === name).length;
    return repeats === 0 ? name : `${name}-${repeats}`;
  });
}

function pageAt(path: string) {
  const nodes = nodesOf(read(path));
  const links = nodes
    .flatMap((node) => ('url' in node && !/^[a-z]+:/.test(node.url) ? [node.url] : []))
    .map((url) => {
      const [file = '', anchor] = url.split('#');
      return { url, anchor, target: file === '' ? path : relative(ROOT, join(ROOT, dirname(path), file)) };
    });
  return { links, anchors: anchorsOf(nodes) };
}

const MANUAL = filesIn('docs', /\.md$/);
const PAGES = new Map([...MANUAL, ...filesIn('.', /\.md$/), 'examples/README.md'].map((path) => [path, pageAt(path)]));

test('every link leads to a file and a heading that exist', () => {
  const broken = [...PAGES].flatMap(([path, { links }]) =>
    links
      .filter(({ anchor, target }) =>
        anchor ? !PAGES.get(target)?.anchors.includes(anchor) : !existsSync(join(ROOT, target)),
      )
      .map(({ url }) => `${path}: ${url}`),
  );
  expect(broken).toEqual([]);
});

test('the index lists every page', () => {
  const listed = PAGES.get('docs/README.md')?.links.map(({ target }) => target);
  expect(MANUAL.filter((path) => !listed?.includes(path))).toEqual(['docs/README.md']);
});

test('messages, comments, agents and skills name pages that exist', () => {
  const missing = ['src', 'agents', 'skills']
    .flatMap((folder) => filesIn(folder, /\.(tsx?|md)$/))
    .flatMap((path) => (read(path).match(/\bdocs\/[a-z/-]+\.md/g) ?? []).map((page) => ({ path, page })))
    .filter(({ page }) => !MANUAL.includes(page));
  expect(missing).toEqual([]);
});

test('a test runs the examples of every guide', () => {
  expect(readdirSync(join(ROOT, 'docs/guides')).toSorted()).toEqual(Object.keys(SCENES));
});
