export const order = workflow((flow, { url }) => flow.step('draw', async () => {
    const value = await (await fetch(url, { method: 'POST' })).text();
    await commons.call('cache', 'Increment', { key: 'tickets', value });
    if (value === '1') throw new Error('the first ticket is void');
}, { retries: 1, backoff: 0 }).catch((error) => error.outcome))
