import { expect, test } from 'vitest';
import { says, use, wants } from '../../support/anthropic-api/script.ts';
import { startClaudeApi } from '../../support/anthropic-api/server.ts';
import { FollowedProject } from '../../support/forge/followed-project.ts';

test.each(['the run', 'a later land'])(
  'the answers that %s gets for a template are paid once, by the run',
  async (who) => {
    const api = await startClaudeApi([
      wants(use('Write', { file_path: 'a.txt', content: 'a' })),
      says('DONE'),
      ({ body }) => {
        const answer = JSON.stringify({ answers: [{ line: 1, text: 'It was missing.' }], ticks: [] });
        return says(`${/VERDICT \w+:/.exec(JSON.stringify(body))} ${answer}`, {
          input_tokens: 1_000,
          output_tokens: 5,
        });
      },
    ]);
    const it = await FollowedProject.open({ plan: { tasks: [{ id: 'a', prompt: 'Write a.txt.' }] } });
    const { github, model, project } = it;
    Object.assign(project.env, { ANTHROPIC_API_KEY: 'made-up', ANTHROPIC_BASE_URL: api.url });
    model.template = '## Why';
    const delivery = who === 'the run' ? '--pr' : '--no-into';
    const failures = [{ status: 502, body: {} }];
    github.intercept = async ({ name }, execute) => (name === 'createPullRequest' && failures.pop()) || execute();
    const first = await project.run(['run', it.planFile, '--agents', '1', '--executor', 'claude', delivery]);
    const last = who === 'the run' ? first : await project.run(['land', (await it.runs())[0].id, '--pr']);

    expect(model.pulls[0]?.body, last.stdout + last.stderr).toMatch(/^## Why\n\nIt was missing\.\n\n<!--/);
    expect([api.faults, api.requests.at(-1)?.body.tools ?? []]).toEqual([[], []]);
    expect((await it.runs())[0].usage.inputTokens).toBe(1_020);
    expect(it.repository.git('worktree', 'list').split('\n')).toHaveLength(1);
  },
);
