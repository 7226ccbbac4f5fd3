/** Finds out who has write access to a repository. Their text is as trustworthy as its code. */

import * as z from 'zod';
import { parseJson } from '#base/protocol/stored-format.ts';
import { ghErrorOf, tryGh } from './gh.ts';
import { queryRepository, type Repository } from './github-repository.ts';
import type { Tool } from './tool.ts';

export type Access = { readonly kind: 'write' | 'no-write' } | { readonly kind: 'unknown'; readonly cause: string };

export const ACTOR = '{ __typename login }';
export const actorSchema = z.object({ __typename: z.string().nullish(), login: z.string() }).nullable();

/** An issue, a comment or an event, as far as it decides whether it is trusted. */
export interface Authored {
  readonly author: z.infer<typeof actorSchema>;
  readonly viewerDidAuthor?: boolean;
}

/** The most people who are asked about with one request each, in one call of `load`. */
const MAX_SINGLE_REQUESTS = 20;
const LOGINS_PER_REQUEST = 100;

const collaboratorSchema = z.object({ edges: z.array(z.object({ permission: z.string() })) });

/**
 * The permissions of authors. `authorAssociation` is not sufficient: a `MEMBER` of the organization or a `COLLABORATOR` may
 * have only read access, and a private member with write access is neither.
 */
export class Permissions {
  readonly #gh: Tool;
  readonly #repository: Repository;
  readonly #known = new Map<string, Access>();

  constructor(gh: Tool, repository: Repository) {
    this.#gh = gh;
    this.#repository = repository;
  }

  /** Asks about the authors that are not known yet. @throws SwarmError as `permissionOf` */
  async load(texts: readonly Authored[]): Promise<void> {
    const all = new Set(texts.flatMap((text) => (text.viewerDidAuthor ? [] : (loginOf(text) ?? []))));
    const unknown = (): readonly string[] => [...all].filter((login) => !this.#known.has(login));
    const logins = unknown();
    for (let from = 0; logins.length > MAX_SINGLE_REQUESTS && from < logins.length; from += LOGINS_PER_REQUEST)
      if (!(await this.#loadBatch(logins.slice(from, from + LOGINS_PER_REQUEST)))) break;
    for (const login of unknown().slice(0, MAX_SINGLE_REQUESTS))
      this.#known.set(login, await permissionOf(this.#gh, this.#repository, login));
  }

  /** The access of an author. An app has none, although with the token of Actions every workflow is the viewer. */
  of(text: Authored): Access {
    const login = loginOf(text);
    if (login === undefined) return { kind: 'no-write' };
    if (text.viewerDidAuthor) return { kind: 'write' };
    return this.#known.get(login) ?? { kind: 'unknown', cause: 'GitHub does not list the collaborators' };
  }

  canWrite(text: Authored): boolean {
    return this.of(text).kind === 'write';
  }

  /** False if GitHub has answered for none of the `logins`. */
  async #loadBatch(logins: readonly string[]): Promise<boolean> {
    const fields = logins.map(
      (login, at) => `u${at}: collaborators(first: 1, login: ${JSON.stringify(login)}) { edges { permission } }`,
    );
    const { found } = await queryRepository(this.#gh, this.#repository, fields.join('\n'));
    for (const [at, login] of logins.entries()) {
      const edges = collaboratorSchema.safeParse(found?.[`u${at}`]).data?.edges;
      const canWrite = edges?.some(({ permission }) => ['ADMIN', 'MAINTAIN', 'WRITE'].includes(permission));
      if (canWrite !== undefined) this.#known.set(login, { kind: canWrite ? 'write' : 'no-write' });
    }
    return logins.some((login) => this.#known.has(login));
  }
}

/** Undefined for a deleted user, and for an app or a placeholder, whose login may be that of an unrelated user. */
export function loginOf({ author }: Authored): string | undefined {
  return author === null || ['Bot', 'Mannequin'].includes(author.__typename ?? '') ? undefined : author.login;
}

/**
 * Asks for the access of one person.
 * `permission` is the base role: `maintain` is reported as `write`, `triage` as `read`. Source:
 * https://docs.github.com/rest/collaborators/collaborators#get-repository-permissions-for-a-user
 *
 * @throws SwarmError if GitHub stays unavailable or the rate limit is used up.
 */
export async function permissionOf(gh: Tool, { host, name, owner }: Repository, login: string): Promise<Access> {
  const path = `repos/${owner}/${name}/collaborators/${encodeURIComponent(login)}/permission`;
  const result = await tryGh(gh, ['api', path, `--hostname=${host}`]);
  if (result.exitCode !== 0)
    return { kind: 'unknown', cause: result.stderr.trim().split('\n')[0] || ghErrorOf(result).message };
  const { data } = z.object({ permission: z.string() }).safeParse(parseJson(result.stdout));
  if (data === undefined) return { kind: 'unknown', cause: 'the response has no permission field' };
  return { kind: ['admin', 'write'].includes(data.permission) ? 'write' : 'no-write' };
}
