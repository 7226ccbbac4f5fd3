/** Downloads the pictures that were uploaded to GitHub for issues. No request has a token, and no message has a signed link. */

import * as z from 'zod';
import { parseJson } from '#base/protocol/stored-format.ts';
import { fetchWithProxy } from '#base/shell/proxy.ts';
import { readLimited } from '#base/shell/read-limited.ts';
import type { Millis } from '#base/values/ids.ts';
import { tryGh } from '../import/gh.ts';
import { nodesOf, PAGE_SIZE, queryNumbered } from '../import/github-issues.ts';
import type { Repository } from '../import/github-repository.ts';
import type { Tool } from '../import/tool.ts';

/** A file that was uploaded for the issue with this `number`. GitHub names it by a UUID. */
export interface Upload {
  readonly number: number;
  readonly id: string;
  /** GitHub's id of the comment or review on a pull request that links to it. */
  readonly commentId?: string | undefined;
}

/** The picture of an upload, with the extension for its type, or why there is none. */
export type Download = Upload &
  ({ readonly bytes: Buffer; readonly extension: string; readonly error?: never } | { readonly error: string });

interface Access {
  readonly gh: Tool;
  readonly repository: Repository;
  readonly environment: NodeJS.ProcessEnv;
}

/** The size limit of a picture, which is that of the models' APIs. */
const MAX_PICTURE_MIB = 5;
const TIMEOUT_MS: Millis = 60_000;
/** The uploads whose links are asked for together. A signed link expires after five minutes. */
const BATCH_SIZE = 20;

const UUID = /[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}(?=(?:\.\w+)?$)/;
const PICTURE_HOST = /^https:\/\/(?:private-)?user-images\.githubusercontent\.com$/;
const UPLOAD_PATH = /^\/(?:user-attachments\/assets|[^/]+\/[^/]+\/assets\/\d+|storage\/user\/\d+\/files)\/[^/]+$/;

/** The start of each type that models read, in Latin-1. */
const SIGNATURES = { png: /^\x89PNG\r\n/, jpg: /^\xFF\xD8\xFF/, gif: /^GIF8[79]a/, webp: /^RIFF.{4}WEBP/s };

/** The ids of the uploads to which a text links. */
export function listUploadIds(text: string, { host }: Pick<Repository, 'host'>): readonly string[] {
  const isUpload = (url: URL): boolean =>
    PICTURE_HOST.test(url.origin) || (url.host === host && UPLOAD_PATH.test(url.pathname));
  const urls = toUrls(text.match(/https?:\/\/[^\s<>"'()[\]]*\w/g) ?? []).filter(isUpload);
  return [...new Set(urls.flatMap(({ pathname }) => UUID.exec(pathname)?.[0] ?? []))];
}

/** Yields the picture of each upload, in their order. @throws SwarmError as `queryRepository` */
export async function* downloadPictures(uploads: readonly Upload[], access: Access): AsyncGenerator<Download> {
  for (let from = 0; from < uploads.length; from += BATCH_SIZE) {
    const batch = uploads.slice(from, from + BATCH_SIZE);
    const links = await readLinks(batch, access);
    yield* await Promise.all(batch.map((upload) => download(upload, links, access)));
  }
}

const htmlSchema = z.object({ bodyHTML: z.string() });
const commentsSchema = z.object({ nodes: z.array(htmlSchema.nullable()) });
const renderedSchema = htmlSchema.extend({ comments: commentsSchema });

/** The HTML of the issues of these uploads, and of their comments. */
async function readIssueHtml(uploads: readonly Upload[], { gh, repository }: Access): Promise<readonly string[]> {
  const numbers = [...new Set(uploads.map(({ number }) => number))];
  const selection = `bodyHTML comments(last: ${PAGE_SIZE}) { nodes { bodyHTML } }`;
  const issues: unknown[] = [];
  for await (const { found = {} } of queryNumbered(gh, repository, selection, { numbers }))
    issues.push(...Object.values(found));
  return issues
    .flatMap((issue) => renderedSchema.safeParse(issue).data ?? [])
    .flatMap((issue) => [issue, ...nodesOf(issue.comments)].map(({ bodyHTML }) => bodyHTML));
}

/** The HTML of the comments on pull requests that link to these uploads, without those that were deleted since. */
async function readPullHtml(uploads: readonly Upload[], { gh, repository }: Access): Promise<readonly string[]> {
  const ids = [...new Set(uploads.flatMap(({ commentId }) => commentId ?? []))];
  if (ids.length === 0) return [];
  const query = 'query($ids: [ID!]!) { nodes(ids: $ids) { ... on Comment { bodyHTML } } }';
  const input = JSON.stringify({ query, variables: { ids } });
  const { stdout } = await tryGh(gh, ['api', 'graphql', `--hostname=${repository.host}`, '--input=-'], { input });
  const response = z.object({ data: commentsSchema }).safeParse(parseJson(stdout)).data;
  return nodesOf(response?.data).map(({ bodyHTML }) => bodyHTML);
}

/** The addresses on GitHub's own hosts from which it displays these uploads. */
async function readLinks(uploads: readonly Upload[], access: Access): Promise<readonly URL[]> {
  const { repository } = access;
  const html = [...(await readIssueHtml(uploads, access)), ...(await readPullHtml(uploads, access))];
  const sources = [...html.join('').matchAll(/<img\s(?:[^<>]*?\s)?src="([^"]+)"/g)];
  // Only an Enterprise Server keeps uploads in its own domain.
  const isOwn = ({ host }: URL): boolean =>
    repository.host !== 'github.com' && `.${host}`.endsWith(`.${repository.host}`);
  return toUrls(sources.map(([, source = '']) => source.replaceAll('&amp;', '&'))).filter(
    (url) => PICTURE_HOST.test(url.origin) || isOwn(url),
  );
}

function toUrls(texts: readonly string[]): readonly URL[] {
  return texts.filter((text) => URL.canParse(text)).map((text) => new URL(text));
}

async function download(upload: Upload, links: readonly URL[], { environment, gh }: Access): Promise<Download> {
  const missing = (error: string): Download => ({ ...upload, error });
  const link = links.find(({ pathname }) => UUID.exec(pathname)?.[0] === upload.id);
  if (link === undefined) return missing('GitHub displays no picture for it');
  const timeout = AbortSignal.timeout(TIMEOUT_MS);
  const signal = AbortSignal.any([timeout, gh.retry?.signal ?? timeout]);
  let bytes: Buffer | undefined;
  try {
    const response = await fetchWithProxy(link.href, { redirect: 'manual', signal }, environment);
    bytes = response.body === null ? Buffer.of() : await readLimited(response.body, MAX_PICTURE_MIB * 2 ** 20);
    if (bytes === undefined) return missing(`it has more than ${MAX_PICTURE_MIB} MiB`);
    if (!response.ok) return missing(`${link.host} has answered with HTTP ${response.status}`);
  } catch {
    // The message of the error may have the link.
    return missing(`${link.host} ${timeout.aborted ? 'has not answered in time' : 'is unreachable'}`);
  }
  const [extension] = Object.entries(SIGNATURES).find(([, start]) => start.test(bytes.toString('latin1', 0, 12))) ?? [];
  return extension === undefined ? missing('it is not a PNG, JPEG, GIF or WebP file') : { ...upload, bytes, extension };
}
