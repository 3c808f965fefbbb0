package sqloutbox

// SetWaitingMax lowers the number of waiting rows from which on their topics are blocked.
func (r *Relay) SetWaitingMax(rows int64) { r.waitingMax = rows }
