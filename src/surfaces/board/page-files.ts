import { createHash } from 'node:crypto';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import * as z from 'zod';
import { checked } from '#base/errors/checked.ts';
import { SwarmError } from '#base/errors/errors.ts';
import { PACKAGE_ROOT } from '#base/package-root.ts';
import type { PageManifest } from './wire.ts';

/** A static file of the page, held in memory. */
export interface PageFile {
  readonly type: string;
  readonly content: Buffer;
  /** A hash of the content, so that a browser downloads it only once. */
  readonly etag: string;
}

const manifestSchema: z.ZodType<PageManifest> = z.object({
  files: z.array(z.object({ path: z.string().regex(/^[\w.-]+$/), type: z.string() })),
});

const PAGE_DIRECTORY = join(PACKAGE_ROOT, 'dist/board/');

/**
 * Loads the static files, keyed by URL path. No other file is ever served.
 *
 * @throws SwarmError BAD_INPUT if the page has not been built.
 */
export function loadPage(directory: string = PAGE_DIRECTORY): ReadonlyMap<string, PageFile> {
  if (!existsSync(join(directory, 'manifest.json'))) {
    throw new SwarmError('BAD_INPUT', `cannot find the board's web page in ${directory}; run "npm run build"`);
  }
  const manifest = JSON.parse(readFileSync(join(directory, 'manifest.json'), 'utf8'));
  const { files } = checked(manifestSchema, manifest, `${directory}: invalid manifest.json`, 'DATA_DAMAGED');
  return new Map(
    files.map(({ path, type }) => {
      const content = readFileSync(join(directory, path));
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
 * The files behind `/open#CODE`, the URL that a browser is launched with. Process arguments are visible to all local
 * users, so the URL carries a one-time code that the page exchanges for the token.
 */
export const LAUNCH_FILES: ReadonlyMap<string, PageFile> = new Map([
  ['/open', pageFile('text/html; charset=utf-8', Buffer.from(OPEN_PAGE))],
  ['/open.js', pageFile('text/javascript; charset=utf-8', Buffer.from(OPEN_SCRIPT))],
]);
