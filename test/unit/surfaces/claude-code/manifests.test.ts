import { readdirSync, readFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { describe, expect, test } from 'vitest';
import { parse } from 'yaml';
import { z } from 'zod';

/** The parts of Claude Code's formats that the plugin uses. Anything else would be a mistake. */

const ROOT = resolve(import.meta.dirname, '../../../..');

const json = (path: string): unknown => JSON.parse(readFileSync(path, 'utf8'));

const name = z.string().regex(/^[a-z0-9]+(-[a-z0-9]+)*$/);
const person = z.strictObject({
  name: z.string().min(1),
  email: z.string().optional(),
  url: z.url().optional(),
});
const described = {
  name,
  description: z.string().min(1),
  license: z.string(),
  keywords: z.array(z.string()),
};

const EVENTS = [
  'SessionStart',
  'SessionEnd',
  'UserPromptSubmit',
  'PreToolUse',
  'PostToolUse',
  'PostToolUseFailure',
  'SubagentStart',
  'SubagentStop',
  'TaskCreated',
  'TaskCompleted',
  'TeammateIdle',
  'Stop',
] as const;

const group = z.strictObject({
  matcher: z.string().optional(),
  hooks: z
    .array(
      z.strictObject({
        type: z.literal('command'),
        command: z.literal(`node "\${CLAUDE_PLUGIN_ROOT}/bin/raft-manager" hook`),
        /** Seconds. */
        timeout: z.int().min(1).max(600),
      }),
    )
    .min(1),
});

const hooksFile = z.strictObject({
  description: z.string(),
  hooks: z.partialRecord(z.enum(EVENTS), z.array(group).min(1)),
});

const manifest = z.strictObject({
  ...described,
  version: z.string(),
  author: person,
  mcpServers: z.record(name, z.strictObject({ command: z.string(), args: z.array(z.string()) })),
});

const packageFile = z.object({ version: z.string() });

const marketplace = z.strictObject({
  name,
  owner: person,
  metadata: z.strictObject({ description: z.string() }),
  plugins: z.array(z.strictObject({ ...described, source: z.string().startsWith('./'), category: z.string() })).min(1),
});

const skill = z.strictObject({
  name,
  description: z.string().max(1_024),
  'argument-hint': z.string().optional(),
  'disable-model-invocation': z.boolean().optional(),
  'allowed-tools': z.string().optional(),
});

describe('the plugin', () => {
  const hooks = hooksFile.parse(json(join(ROOT, 'hooks/hooks.json'))).hooks;

  const { version, mcpServers, ...about } = manifest.parse(json(join(ROOT, '.claude-plugin/plugin.json')));
  const npm = packageFile.parse(json(join(ROOT, 'package.json')));

  test('has the version of the package', () => {
    expect(version).toBe(npm.version);
  });

  test("is listed in this repository's marketplace", () => {
    const { plugins } = marketplace.parse(json(join(ROOT, '.claude-plugin/marketplace.json')));
    const { author: _, ...rest } = about;
    expect(plugins).toEqual([{ ...rest, source: './plugin', category: 'productivity' }]);
  });

  test('has an MCP server', () => {
    expect(mcpServers).toEqual({
      raft: { command: 'node', args: [`\${CLAUDE_PLUGIN_ROOT}/bin/raft-manager`, 'mcp'] },
    });
  });

  test('subscribes to the events that it handles', () => {
    const heard = Object.entries(hooks).flatMap(([event, groups]) =>
      groups.map(({ matcher }) => [event, matcher ?? '*'].join(' ')),
    );
    expect(heard.sort()).toEqual([
      'PostToolUse Agent|Task',
      'PostToolUse TaskUpdate|TaskStop',
      'PostToolUseFailure Agent|Task',
      'PreToolUse Agent|Task',
      'PreToolUse Edit|MultiEdit|Write|NotebookEdit',
      'PreToolUse TaskUpdate',
      'PreToolUse mcp__.*raft.*__(task_next|task_update|files_reserve|files_release)',
      'SessionEnd *',
      'SessionStart *',
      'SubagentStart *',
      'SubagentStop *',
      'TaskCompleted *',
      'TaskCreated *',
      'TeammateIdle *',
      'UserPromptSubmit *',
    ]);
  });

  test("gives agents' own hooks their full timeout", () => {
    const agentHookSeconds = 30;
    for (const [event, groups] of Object.entries(hooks)) {
      for (const { matcher, hooks: list } of groups) {
        const runsHooks = /Agent|Subagent|Stop|SessionEnd|TeammateIdle|UserPromptSubmit/.test(`${event} ${matcher}`);
        expect(list.every(({ timeout }) => timeout > (runsHooks ? agentHookSeconds : 0))).toBe(true);
      }
    }
  });

  test.each(readdirSync(join(ROOT, 'skills')))('has a skill %s', (folder) => {
    const text = readFileSync(join(ROOT, 'skills', folder, 'SKILL.md'), 'utf8');
    const [, frontmatter = '', body = ''] = /^---\n(.*?)\n---\n(.*)$/s.exec(text) ?? [];
    expect(skill.parse(parse(frontmatter))).toMatchObject({ name: folder });
    expect(body.length).toBeGreaterThan(200);
  });
});
