/** The second pass after its author has rewritten the instructions, and the user has switched to a branch with others. */
import { appendFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { writeFiles } from '../../support/executors/agent-cli/files.ts';
import { write } from '../../support/worktree/repository.ts';
import { marksIn, openComparison } from './comparison.ts';
import type { Turn } from './model-api.ts';
import { setUpOpenCode } from './opencode-setup.ts';
import { CODEX, GEMINI, OPENCODE, type ScriptedClient } from './scripted-clients.ts';

interface Story {
  readonly client: Pick<ScriptedClient, 'run'>;
  /** The paths that the other branch lacks. */
  readonly removed: readonly string[];
  readonly turns?: readonly Turn[];
}

/** The marks that the second pass gets. */
async function marksOfPass(
  { inTask, project, repository }: Awaited<ReturnType<typeof openComparison>>,
  { client, removed, turns = [] }: Story,
): Promise<readonly string[]> {
  project.env.RAFT_MANAGER_NO_SANDBOX = '';
  const commit = (mark: string) => {
    write(repository.top, { 'AGENTS.md': mark, 'GEMINI.md': mark });
    repository.git('add', '--all');
    repository.git('commit', '--message=Instruct');
  };
  commit('MARK-rule:base');
  repository.git('switch', '--create', 'other');
  repository.git('rm', '-r', ...removed);
  commit('MARK-rule:other');
  repository.git('switch', 'main');
  const switching = {
    get says() {
      repository.git('switch', 'other');
      return 'DONE';
    },
  };
  const author = client.run('echo MARK-rule:author | tee AGENTS.md GEMINI.md');
  const keys = { sandbox: 'strict', secondPass: true };
  const { requests } = await inTask([author, switching, client.run('true'), ...turns], { keys });
  expect(repository.git('show', `${repository.merges().result}:AGENTS.md`)).toBe('MARK-rule:author');
  return marksIn(requests.filter((one) => one.includes('# Second pass')).join());
}

test("Codex gets the base's instructions and system prompt", async () => {
  const comparison = await openComparison(CODEX);
  const { home, repository } = comparison;
  appendFileSync(join(home, 'config.toml'), `[projects."${repository.top}"]\ntrust_level = "trusted"\n`);
  writeFiles(repository.top, {
    '.codex/config.toml': { model_instructions_file: '../system.md' },
    'system.md': 'MARK-system:base',
  });
  const marks = await marksOfPass(comparison, { client: CODEX, removed: ['.codex', 'system.md'] });
  expect(marks).toEqual(['rule:base', 'system:base']);
});

test("Gemini CLI gets the base's instructions", async () => {
  const comparison = await openComparison(GEMINI);
  writeFiles(comparison.home, { '.gemini/trustedFolders.json': { [comparison.repository.top]: 'TRUST_FOLDER' } });
  expect(await marksOfPass(comparison, { client: GEMINI, removed: ['GEMINI.md'] })).toEqual(['rule:base']);
});

test("OpenCode gets the base's instructions, plugins and rules", async () => {
  const { turns, ...comparison } = await setUpOpenCode();
  const removed = ['opencode.json', '.opencode/plugins/committed.js', '.opencode/lib/committed.js'];
  const marks = await marksOfPass(comparison, { client: OPENCODE, removed, turns });
  const kinds = ['block', 'deny', 'listed-instructions', 'listed-plugin'];
  expect(marks).toEqual(expect.arrayContaining(kinds.flatMap((kind) => [`${kind}:committed`, `${kind}:ignored`])));
  expect(marks.filter((mark) => mark.startsWith('rule:'))).toEqual(['rule:base']);
});
