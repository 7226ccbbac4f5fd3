import { join, resolve } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import * as z from 'zod';
import { checkoutOf, readSettingsFile, realPathOf, type Settings, strings, table } from '../settings-files.ts';

/** A schema that keeps a setting only if it has the restrictive `value`. */
const only = (value: boolean | string) => z.literal(value).optional().catch(undefined);

/** The restrictive settings of a file. */
export const restrictionsSchema = z.object({
  permissions: table.pipe(
    z.object({
      deny: strings,
      ask: strings,
      disableBypassPermissionsMode: only('disable'),
      disableAutoMode: only('disable'),
    }),
  ),
  sandbox: table.pipe(
    z.object({
      enabled: only(true),
      failIfUnavailable: only(true),
      allowUnsandboxedCommands: only(false),
      autoAllowBashIfSandboxed: only(false),
      filesystem: table.pipe(z.object({ denyRead: strings, denyWrite: strings })),
      network: table.pipe(z.object({ deniedDomains: strings })),
    }),
  ),
});

/**
 * JSON for `--settings` with the restrictions in `.claude/settings.json` of the main checkout; undefined unless they
 * differ from those of the worktree `cwd`. The client reads the checkout's `settings.local.json` by itself.
 *
 * @throws SwarmError BAD_INPUT when a file exists and cannot be read.
 */
export async function checkoutSettings(cwd: string): Promise<string | undefined> {
  const checkout = await checkoutOf(cwd);
  if (checkout === undefined) return undefined;
  const local = table.parse((await readSettingsFile(join(checkout, '.claude/settings.local.json'))).sandbox);
  // The flag outranks the local file, so that file's switches are applied first.
  const switches = Object.fromEntries(Object.entries(local).filter(([, value]) => typeof value === 'boolean'));
  const restrictionsIn = async (directory: string): Promise<z.output<typeof restrictionsSchema>> => {
    const { permissions, sandbox } = await readSettingsFile(join(directory, '.claude/settings.json'));
    return restrictionsSchema.parse({ permissions, sandbox: { ...table.parse(sandbox), ...switches } });
  };
  const [expected, present] = [await restrictionsIn(checkout), await restrictionsIn(cwd)];
  if (isDeepStrictEqual(expected, present)) return undefined;
  const { permissions, sandbox } = expected;
  // Paths in `--settings` are not resolved relative to the project.
  const roots = [realPathOf(cwd), checkout];
  const { denyRead, denyWrite } = sandbox.filesystem;
  return JSON.stringify({
    permissions: { ...permissions, deny: anchored(permissions.deny, roots), ask: anchored(permissions.ask, roots) },
    sandbox: {
      ...sandbox,
      // By default a sandbox allows every command that runs inside it.
      ...(sandbox.enabled === present.sandbox.enabled ? {} : { autoAllowBashIfSandboxed: false }),
      filesystem: { denyRead: absolutePaths(denyRead, roots), denyWrite: absolutePaths(denyWrite, roots) },
    },
  });
}

/** Resolves each relative path of the sandbox settings against all `roots`. */
export function absolutePaths(paths: readonly string[], roots: readonly string[]): readonly string[] {
  return paths.flatMap((path) => (/^[/~]/.test(path) ? [path] : roots.map((root) => resolve(root, path))));
}

/**
 * Rewrites rules for paths in the project, such as `Edit(/src)`, as rules for absolute paths, such as
 * `Edit(//root/src)`, one for each of `roots`. Both forms are gitignore patterns.
 */
export function anchored(rules: readonly string[], roots: readonly string[]): readonly string[] {
  return rules.flatMap((rule) => {
    const [, tool, path] = /^(Read|Edit|Write)\((\/[^/].*)\)$/s.exec(rule) ?? [];
    if (tool === undefined) return [rule];
    return roots.map((root) => `${tool}(${rulePath(root)}${path})`);
  });
}

/** The settings that deny edits at and below these absolute paths. */
export function denyEdits(paths: readonly string[]): Settings {
  return { permissions: { deny: [...new Set(paths)].map((path) => `Edit(${rulePath(path)})`) } };
}

/** The pattern for an absolute path in a rule. A character with a special meaning is matched by `?`. */
export function rulePath(path: string): string {
  return `/${path.replaceAll(/[*?[\]()\\]/g, '?')}`;
}
