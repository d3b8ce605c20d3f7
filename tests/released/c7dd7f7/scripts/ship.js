export const order = workflow((flow, { url, isNamed }) => flow.step('ship', async () => {
    const { ok, status } = await fetch(url, { method: 'POST' });
    await commons.call('cache', 'Increment', { key: 'answers', value: status }, isNamed ? { key: String(status) } : {});
    if (!ok) throw new Error('the carrier is down');
    return 'shipped';
}, { backoff: 0 }).catch((error) => [error.outcome, error.reason]))
