import { createHash } from 'node:crypto';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import * as z from 'zod';
import { checked } from '../protocol/checked.ts';
import { SwarmError } from '../protocol/errors.ts';
import type { PageManifest } from './wire.ts';

/** A file of the page, in memory. */
export interface PageFile {
  readonly type: string;
  readonly content: Buffer;
  /** Names the content, so that a browser asks for it once. */
  readonly etag: string;
}

const manifestSchema: z.ZodType<PageManifest> = z.object({
  files: z.array(z.object({ path: z.string().regex(/^[\w.-]+$/), type: z.string() })),
});

/** Relative to `dist/bin`, and to `src/board` when run from source. */
const PAGE_DIRECTORY = fileURLToPath(new URL('../../dist/board/', import.meta.url));

/**
 * The files of the page by the path of their URL. No other file is ever read for a request.
 *
 * @throws SwarmError BAD_INPUT when the page was not built.
 */
export function loadPage(folder: string = PAGE_DIRECTORY): ReadonlyMap<string, PageFile> {
  if (!existsSync(join(folder, 'manifest.json'))) {
    throw new SwarmError('BAD_INPUT', `cannot find the board's web page in ${folder}; run "npm run build"`);
  }
  const manifest = JSON.parse(readFileSync(join(folder, 'manifest.json'), 'utf8'));
  const { files } = checked(manifestSchema, manifest, `${folder}: invalid manifest.json`, 'DATA_DAMAGED');
  return new Map(
    files.map(({ path, type }) => {
      const content = readFileSync(join(folder, path));
      return [path === 'index.html' ? '/' : `/${path}`, pageFile(type, content)];
    }),
  );
}

function pageFile(type: string, content: Buffer): PageFile {
  return { type, content, etag: `"${createHash('sha256').update(content).digest('base64url')}"` };
}

const OPEN_PAGE = `<!doctype html>
<html lang="en"><meta charset="utf-8"><title>raft-manager</title><link rel="icon" href="/icon.svg"><script type="module" src="/open.js"></script><body></body></html>
`;

const OPEN_SCRIPT = `const code = location.hash.slice(1);
const body = JSON.stringify({ code });
const answer = await fetch('/api/open', { method: 'POST', headers: { 'content-type': 'application/json' }, body });
const { error, token } = await answer.json();
if (token === undefined) document.body.textContent = error;
else location.replace('/#' + token);
`;

/**
 * What a browser is started with: `/open#CODE`. All users of a machine can read the arguments of its programs, so the code works
 * once, and the page gets the token for it.
 */
export const OPENING: ReadonlyMap<string, PageFile> = new Map([
  ['/open', pageFile('text/html; charset=utf-8', Buffer.from(OPEN_PAGE))],
  ['/open.js', pageFile('text/javascript; charset=utf-8', Buffer.from(OPEN_SCRIPT))],
]);
