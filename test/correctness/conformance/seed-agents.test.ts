import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { parse } from 'yaml';
import { z } from 'zod';
import { lintAgentFile } from '#definitions/agents/load.ts';
import { expectRoutingByCapability } from '../../support/agents/mixed-agents.ts';
import { hookOutputContract } from '../../unit/definitions/hooks/hook-output.ts';
import { openPublicFiles, SEED_AGENTS } from './public-files.ts';

const pathOf = openPublicFiles(process.env);

const frontmatter = z.object({
  name: z.string(),
  type: z.string(),
  priority: z.string(),
  capabilities: z.array(z.string()).length(5),
  hooks: z.object({ pre: z.string(), post: z.string() }),
});

/** The arguments of the `echo` commands in a script, without the task. */
function echoed(script: string): string[] {
  return [...script.matchAll(/^\s*echo "(.*)"$/gm)].map(([, text = '']) => text.replace('$TASK', ''));
}

/** The expected values are read from the files with a plain YAML parser, without our loader or a shell. */
const AGENTS = SEED_AGENTS.map((name) => {
  const path = pathOf(`seed/${name}.md`);
  const { hooks, ...fields } = frontmatter.parse(parse(readFileSync(path, 'utf8').split(/^---$/m)[1] ?? ''));
  const word = /== \*"(\w+)"\*/.exec(hooks.pre)?.[1] ?? '';
  return { name, path, fields, hooks, word, pre: echoed(hooks.pre), post: echoed(hooks.post) };
});

test.each(AGENTS)('$name loads without diagnostics, with its scripts unchanged', async ({ fields, hooks, path }) => {
  const { definition, diagnostics } = await lintAgentFile(path);
  expect(diagnostics).toEqual([]);
  expect(definition).toMatchObject({ ...fields, hooks: { pre: [hooks.pre], post: [hooks.post] } });
  expect(definition?.extra).toEqual({});
});

hookOutputContract(AGENTS);

test('the seven agents form one swarm, and each gets the task that requires its capabilities', async () => {
  await expectRoutingByCapability(AGENTS);
});
