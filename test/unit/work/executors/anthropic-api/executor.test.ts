import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { blocksOf } from '../../../../support/anthropic-api/request.ts';
import { says, text, thought, use, wants } from '../../../../support/anthropic-api/script.ts';
import { agentWith } from '../../../../support/executors/execution.ts';
import { openGarden } from './garden.ts';

describe('a task', () => {
  test('without tool calls takes one turn', async () => {
    const garden = await openGarden([says('All pruned.')]);
    expect(await garden.work()).toMatchObject({
      outcome: 'completed',
      output: 'All pruned.',
      exitCode: 0,
      usage: {
        turns: 1,
        inputTokens: 10,
        outputTokens: 5,
        cacheReadTokens: 0,
        cacheWriteTokens: 0,
        costMicros: 70,
      },
    });
    expect(garden.checkpoint.saved).toEqual([]);
    expect(garden.told()).toContain('All pruned.');
  });

  test('is requested with the key, model, instructions and tools of the agent', async () => {
    const garden = await openGarden([says('ok')]);
    await garden.work();
    const [request] = garden.api.requests;
    expect(request?.headers).toMatchObject({ authorization: 'Bearer sk-test' });
    expect(request?.body).toMatchObject({
      model: 'claude-sonnet-5-6',
      stream: true,
      thinking: { type: 'adaptive', display: 'summarized' },
    });
    const [system] = request?.body.system ?? [];
    expect(JSON.stringify(request?.body.messages[0])).toMatch(
      /"You are gardener-1, an instance of the agent gardener,.*You are working on task roses, attempt 1\./,
    );
    expect(system?.text).toMatch(/You look after roses\.$/);
    expect(request?.body.tools?.map(({ name }) => name)).toEqual([
      'Read',
      'Grep',
      'Glob',
      'swarm_status',
      'task_submit',
      'task_note',
      'reserve_files',
      'release_files',
    ]);
  });

  test('continues with the results of its tools and is saved after each turn', async () => {
    const garden = await openGarden([
      wants(thought('Where are they?'), text('Let me see.'), use('Read', { file_path: 'roses.txt' })),
      (request) => says(`I read: ${String(blocksOf(request.body.messages.at(-1))[0]?.content)}`),
    ]);
    garden.write('roses.txt', 'red\nwhite\n');
    const result = await garden.work();
    expect(result).toMatchObject({ outcome: 'completed', output: 'I read:      1\tred\n     2\twhite' });
    expect(result.usage).toMatchObject({ turns: 2, inputTokens: 20, outputTokens: 10 });
    expect(garden.checkpoint.saved).toHaveLength(1);
    expect(garden.checkpoint.saved[0]).toMatchObject({ turn: 1, usage: { turns: 1, inputTokens: 10 } });
    expect(garden.told()).toContain('Where are they?\nLet me see.\n');
    expect(garden.told()).toContain('→ Read: roses.txt\n');
  });

  test('runs several tools in the requested order', async () => {
    const garden = await openGarden([
      wants(
        use('Write', { file_path: 'a/b.txt', content: 'one\n' }),
        use('Edit', { file_path: 'a/b.txt', old_string: 'one', new_string: 'two' }),
        use('Read', { file_path: 'a/b.txt' }),
      ),
      says('done'),
    ]);
    await garden.work({ agent: agentWith('tools: Read, Write, Edit') });
    const results = blocksOf(garden.api.requests[1]?.body.messages.at(-1)).map(({ content }) => content);
    expect(results).toEqual(['created a/b.txt', 'replaced 1 occurrence in a/b.txt', '     1\ttwo']);
    expect(readFileSync(join(garden.folder, 'a/b.txt'), 'utf8')).toBe('two\n');
  });

  test('reports the error of a tool to the model and continues', async () => {
    const garden = await openGarden([
      wants(
        use('Read', { file_path: 'nothing.txt' }),
        use('Read', { path: 'misspelt' }),
        use('WebFetch', { url: 'http://localhost' }),
      ),
      says('I see'),
    ]);
    expect(await garden.work()).toMatchObject({ outcome: 'completed' });
    const results = blocksOf(garden.api.requests[1]?.body.messages.at(-1));
    expect(results.map(({ is_error }) => is_error)).toEqual([true, true, true]);
    expect(results.map(({ content }) => content)).toEqual([
      expect.stringContaining('no such file'),
      expect.stringContaining('invalid input'),
      'unknown tool: WebFetch',
    ]);
  });

  test('marks requests for the cache, but not the saved conversation', async () => {
    const garden = await openGarden([
      wants(use('Glob', { pattern: '*' })),
      wants(use('Glob', { pattern: '*' })),
      says('ok'),
    ]);
    await garden.work();
    for (const { body } of garden.api.requests) {
      const marks = body.messages.map(
        (message) => blocksOf(message).filter((block) => 'cache_control' in block).length,
      );
      expect(marks.slice(0, -1)).toEqual(marks.slice(0, -1).map(() => 0));
      expect(marks.at(-1)).toBe(1);
      expect(body.system[0]).toMatchObject({ cache_control: { type: 'ephemeral' } });
    }
    expect(garden.checkpoint.saved.map(({ state }) => new TextDecoder().decode(state))).not.toContainEqual(
      expect.stringContaining('cache_control'),
    );
  });

  test('does not pass the key to commands', async () => {
    const garden = await openGarden([wants(use('Bash', { command: 'env' })), says('ok')]);
    await garden.work({ agent: agentWith('tools: Bash') });
    const [result] = blocksOf(garden.api.requests[1]?.body.messages.at(-1));
    expect(result?.content).toContain('PATH=');
    expect(JSON.stringify(garden.api.requests[1]?.body)).not.toContain('sk-test');
  });
});
