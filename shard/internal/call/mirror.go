package call

type mirrors struct{}
