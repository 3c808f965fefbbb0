package broker

// CheckTopicName returns a description of valid topic names if the name is not valid, and "" if it is.
func CheckTopicName(name string) string {
	const legal = "1 to 249 characters from a-z, A-Z, 0-9, '.', '_' and '-', other than \".\" and \"..\""
	if name == "" || len(name) > 249 || name == "." || name == ".." {
		return legal
	}
	for i := range len(name) {
		if !IsTopicNameByte(name[i]) {
			return legal
		}
	}
	return ""
}

// IsInternalTopic reports whether the topic is one of Kafka's own, which never accept a client's records. Unlike metadata, it also
// works during an outage.
func IsInternalTopic(name string) bool {
	return name == "__consumer_offsets" || name == "__transaction_state" || name == "__share_group_state"
}

// IsTopicNameByte reports whether the byte is allowed in the names of topics and hosts.
func IsTopicNameByte(b byte) bool {
	return 'a' <= b && b <= 'z' || 'A' <= b && b <= 'Z' || '0' <= b && b <= '9' || b == '.' || b == '_' || b == '-'
}
