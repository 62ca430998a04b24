/**
 * The start of the range into which restored producer ids are moved. No cluster assigns an id this large, so
 * restored ids cannot collide with the ids of live producers.
 */
export const retiredProducerIds = 2 ** 52
