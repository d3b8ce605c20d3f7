(commons).cache ??= new Map([['a', 1]]);
export default async ({ body }) => {
    if (body.fails) {
        const credit = () => commons.wallet.credit({ amount: 1, reference: `${Math.random()}` });
        credit().then(credit);
        throw new Error('after the write');
    }
    // commons.wallet = 1
    const mycommons = { texts: ['commons.wallet = 1', /commons.wallet = '/, `é€ commons.wallet ??= ${1}`] };
    mycommons.wallet = `${commons['user']||=2}`; /* commons.wallet = 1 */
    if (!commons.time) commons.time = 3;
    return { own: [commons.cache.get('a'), commons.user, commons.time, commons.wallet === undefined] };
}
